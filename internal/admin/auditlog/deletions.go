package auditlog

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// DeletionScope is the After of an audit record of audit.RunDeleteOutput.
type DeletionScope struct {
	// Runs lose their output: the run itself, or its children.
	Runs []run.ID `json:"runs"`
	// Parent loses the line that it quotes from a child.
	Parent run.ID `json:"parent,omitempty"`
}

// DeletionScopeOf returns which runs lose output when that of r is deleted. For a job that runs on every host,
// the runs on the hosts have the output, and their parent quotes a line of it.
func DeletionScopeOf(r *ledger.Run) DeletionScope {
	if !r.IsParent() {
		return DeletionScope{Runs: []run.ID{r.ID}, Parent: r.Parent}
	}
	scope := DeletionScope{Parent: r.ID}
	for _, host := range r.Hosts {
		scope.Runs = append(scope.Runs, run.ChildID(r.ID, host))
	}
	return scope
}

// Deletion says who deleted the output of a run.
type Deletion struct {
	Job string
	By  string
	At  time.Time
	// IsParent means that the run has no output of its own.
	IsParent bool
}

// Placeholder returns the one chunk that is shown in place of a deleted output. It says who deleted that, and when.
func (d Deletion) Placeholder(id run.ID, attempt int) run.Output {
	text := fmt.Appendf(nil, "belfry: %s %s %s\n", d.By, placeholderText, d.At.UTC().Format("2006-01-02 15:04:05 UTC"))
	return run.Output{V: topic.Version, Run: id, Attempt: max(attempt, 1), At: d.At, Stream: "stderr", Data: text, Last: true}
}

// IsPlaceholder reports whether a chunk stands for deleted output. Unlike the chunks of a worker, it has no fence.
func IsPlaceholder(o *run.Output) bool {
	return o.Fence == 0 && o.Last && bytes.HasPrefix(o.Data, []byte("belfry: ")) && bytes.Contains(o.Data, []byte(placeholderText))
}

// Deletions has the runs whose output is deleted.
type Deletions map[run.ID]Deletion

// Add adds the runs whose output an encoded audit record deletes. It ignores all other
// records. If a run was deleted twice, the first deletion counts.
func (all Deletions) Add(record []byte) {
	if !bytes.Contains(record, []byte(audit.RunDeleteOutput)) { // much faster than decoding
		return
	}
	r, err := topic.DecodeAudit(record)
	if err != nil || r.Action != audit.RunDeleteOutput {
		return
	}
	var scope DeletionScope
	if err := topic.Unmarshal(r.After, &scope); err != nil {
		scope = DeletionScope{Runs: []run.ID{r.Run}}
	}
	for _, id := range scope.Runs {
		if !all.Has(id) {
			all[id] = Deletion{Job: r.Job, By: r.By, At: r.At}
		}
	}
	if scope.Parent != "" && !all.Has(scope.Parent) {
		all[scope.Parent] = Deletion{Job: r.Job, By: r.By, At: r.At, IsParent: true}
	}
}

// Has reports whether the output of a run is deleted.
func (all Deletions) Has(id run.ID) bool {
	_, deleted := all[id]
	return deleted
}

// Outcome returns the outcome of a run, without its excerpts if its output is deleted. o may be nil.
func (all Deletions) Outcome(id run.ID, o *run.Outcome) *run.Outcome {
	if all.Has(id) {
		return o.WithoutOutput()
	}
	return o
}

// Run returns r without the excerpts of a deleted output.
func (all Deletions) Run(r ledger.Run) ledger.Run {
	if !all.Has(r.ID) {
		return r
	}
	r.Attempts = slices.Clone(r.Attempts)
	for i := range r.Attempts {
		r.Attempts[i].Outcome = r.Attempts[i].Outcome.WithoutOutput()
	}
	return r
}

// Letter returns a dead letter without what it quotes of a deleted output, and whether it is about such
// a run. A letter about an undelivered notice loses the whole quoted record.
func (all Deletions) Letter(l run.DeadLetter) (_ run.DeadLetter, changed bool) {
	if l.Run != nil && all.Has(l.Run.ID) {
		l.Outcome = l.Outcome.WithoutOutput()
		return l, true
	}
	// The letter about an undelivered notice has the notice's record, which may be cut and then cannot be decoded.
	if QuotesRecord(&l) && all.mentionedIn(l.Value) {
		l.Value, l.ValueBytes = nil, max(l.ValueBytes, len(l.Value))
		return l, true
	}
	return l, false
}

// QuotesRecord reports whether a dead letter is about a notice or an event. It then
// contains that record, which can quote the output of a run.
func QuotesRecord(l *run.DeadLetter) bool {
	return strings.HasSuffix(l.Topic, "notices") || strings.HasSuffix(l.Topic, "events")
}

// Notice returns an encoded notice without what it quotes of a deleted output, and whether it has changed.
func (all Deletions) Notice(record []byte) (_ []byte, changed bool) {
	if !all.mentionedIn(record) {
		return record, false
	}
	var n run.Notice
	if err := topic.Unmarshal(record, &n); err != nil || !all.Has(n.Run) {
		return record, false
	}
	n.Outcome = n.Outcome.WithoutOutput()
	record, _ = topic.Marshal(n) // never fails for what was read from JSON
	return record, true
}

// mentionedIn reports whether the bytes of a record contain the ID of a run whose output is deleted.
// That needs no decoding, and also works for a record that was cut off.
func (all Deletions) mentionedIn(record []byte) bool {
	for id := range all {
		if bytes.Contains(record, []byte(id)) {
			return true
		}
	}
	return false
}

// placeholderText follows the name of whoever has deleted an output.
const placeholderText = "deleted the output of this run at"
