package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ExplainedChain is a chain with its words, as commands and the API return it.
type ExplainedChain struct {
	Chain
	Sentence string   `json:"text,omitempty" doc:"The chain as a sentence."`
	Steps    []string `json:"advice,omitempty" doc:"What can be done about it."`
}

// Explained returns the chain together with its sentence and its advice as
// plain text, for JSON output. clock writes the times.
func (c *Chain) Explained(clock func(time.Time) string) *ExplainedChain {
	explained := &ExplainedChain{Chain: *c, Sentence: c.Text(clock)}
	for _, a := range c.Advice() {
		explained.Steps = append(explained.Steps, a.Text)
	}
	return explained
}

// Text returns the chain as a sentence, such as "report waits for load, which waits for extract,
// which failed at 02:14: connection refused", or "" if it has no Blockers. clock writes the times.
func (c *Chain) Text(clock func(time.Time) string) string {
	if len(c.Blockers) == 0 {
		return ""
	}
	sentences := []string{c.pathText(clock)}
	for i := range c.Blockers {
		name, _ := c.dependant(i)
		var others []string
		for _, other := range c.Blockers[i].Others {
			others = append(others, waits.NeedName(name, other))
		}
		if len(others) > 0 {
			sentences = append(sentences, name+" also waits for "+run.JobList(others))
		}
	}
	return strings.Join(sentences, ". ")
}

// pathText returns the sentence that leads from the held run to the cause.
func (c *Chain) pathText(clock func(time.Time) string) string {
	var steps []string
	for i := range c.Blockers {
		name, due := c.dependant(i)
		steps = append(steps, c.Blockers[i].step(name, due, clock))
	}
	text, last := c.Job+" "+strings.Join(slices.Compact(steps), ", which "), &c.Blockers[len(c.Blockers)-1]
	switch {
	case len(c.Cycle) > 0:
		return text + ": these dependencies form a cycle, " + strings.Join(c.Cycle, " → ")
	case c.Cut:
		return text + ", which waits for further jobs"
	case last.Job == "":
		return text
	}
	if last.Result == run.ResultExpired && len(c.facts.lacking) > 0 {
		return text + ", which succeeded but did not write its output " + strconv.Quote(run.JobList(c.facts.lacking))
	}
	return text + ", which " + last.cause(clock) + last.Repeat.words(". That run")
}

// words returns a sentence, beginning with subject, which says that another run has
// repeated a due time or is doing so. It returns "" if r is nil.
func (r *Repeat) words(subject string) string {
	switch {
	case r == nil:
		return ""
	case r.Succeeded:
		return fmt.Sprintf("%s has since been repeated successfully, as run %.8s", subject, r.Run)
	}
	return fmt.Sprintf("%s is being repeated as run %.8s", subject, r.Run)
}

// step returns one clause of the chain's sentence, such as "waits for load" or "was skipped
// because of load". dependant and due name the run that b holds up.
func (b *Blocker) step(dependant string, due time.Time, clock func(time.Time) string) string {
	name := cmp.Or(b.Job, waits.HiddenJob)
	if b.Job == dependant {
		name = "one of its own earlier runs"
	} else if b.Due.After(due) && !due.IsZero() {
		name += " (its run of " + clock(b.Due) + " replaces a missed run)"
	}
	switch {
	case b.Skip == run.ReasonMissingOutput:
		return "was skipped because its command uses a missing output of " + name
	case b.Skip == run.ReasonNeedsTimeout:
		return "was skipped at its needs_timeout, waiting for " + name
	case b.Skip == run.ReasonNeedsFull:
		return "was skipped to make room for later due times, waiting for " + name
	case b.Skip == run.ReasonUpstreamSucceeded:
		return "was skipped because it runs only after a failure of " + name
	case b.Skip != "":
		return "was skipped because of " + name
	}
	return "waits for " + name
}

// cause returns the last clause of the chain's sentence, which says what became of the
// upstream run, such as "failed at 02:14: connection refused".
func (b *Blocker) cause(clock func(time.Time) string) string {
	because := func(why string) string { return strings.TrimSuffix(": "+why, ": ") }
	if b.Skip == run.ReasonUpstreamSkipped && b.Result != run.ResultSkipped { // such a skip does not tell the last answer
		return "was skipped, or " + run.Words(run.ReasonChainStopped)
	}
	switch b.Result {
	case run.ResultFailed:
		at := b.EndedAt
		if b.Failure != nil {
			at = b.Failure.At
		}
		if at.IsZero() {
			return "failed"
		}
		return "failed at " + clock(at) + because(b.Why)
	case run.ResultPending:
		return b.progress(clock)
	case run.ResultSkipped:
		if b.Due.IsZero() {
			return "was skipped" + because(run.Words(b.Reason))
		}
		return "was skipped at " + clock(b.Due) + because(cmp.Or(b.Why, run.Words(b.Reason)))
	case run.ResultSucceeded:
		return "succeeded"
	case run.ResultExpired:
		return "succeeded so long ago that its outputs are no longer kept"
	case run.ResultNotDue:
		return "was not due" + because(run.Words(b.Reason))
	case run.ResultUnknown:
		return "has no recorded result for that time"
	case run.ResultNone:
		return "has no run for that time or an earlier one, as when a job is new"
	case run.ResultNoJob:
		return "does not exist"
	case run.ResultRefused:
		return "already has the maximum number of dependants"
	}
	return "has no result yet (if this lasts, run \"belfry status\")"
}

// progress returns the last clause of the chain's sentence for an upstream run that has no
// result yet as far as its dependant knows, such as "is running".
func (b *Blocker) progress(clock func(time.Time) string) string {
	switch {
	case b.State == "" && b.Failure != nil && len(b.Failure.Via) > 0:
		further := *b.Failure
		further.Via = further.Via[1:]
		return further.Words("waited", clock)
	case b.Skip != "":
		return "had not ended"
	case b.State == "":
		return "has not ended"
	case !b.EndedAt.IsZero():
		return "has just ended"
	case b.State == run.StateStarted:
		return "is running"
	case b.Why != "":
		return "is " + string(b.State) + ": " + b.Why
	}
	return "is " + string(b.State)
}

// NeedsText says in a few words, for lists, what a waiting run waits for, who marked it as
// succeeded, or why the job that it follows was not due. It returns "" for other runs.
func NeedsText(r *ledger.Run, clock func(time.Time) string) string {
	unmet := r.Unmet()
	last, _ := r.Last()
	switch {
	case r.Marked != nil && last.Worker != "" && r.Marked.By == last.Worker:
		return "marked as succeeded, because " + last.Worker + " reported a success after the run was declared lost"
	case r.Marked != nil:
		return strings.TrimSuffix("marked as succeeded by "+r.Marked.By, " by ")
	case len(unmet) > 0 && unmet[0].Result == run.ResultNotDue && unmet[0].Reason != "":
		return waits.NeedName(r.Job, unmet[0].Job) + " was not due: " + run.Words(unmet[0].Reason)
	case !r.AwaitsNeeds() || len(unmet) == 0:
		return ""
	case unmet[0].Failure != nil && unmet[0].Job != r.Job:
		return unmet[0].Failure.Words("waits", clock)
	}
	var names []string
	for i := range unmet {
		names = append(names, waits.NeedName(r.Job, unmet[i].Job))
	}
	return "waits for " + run.JobList(names)
}
