package runs

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Source reads runs from Kafka, and from a history those that Kafka has deleted.
type Source struct {
	Topics *scan.Topics
	// History may be nil.
	History *History
}

// Runs returns the runs of a filter, newest due time first. It reads the events backwards, only
// as far as it must, and adds from the history what Kafka has deleted.
func (s *Source) Runs(ctx context.Context, f Filter) (List, error) {
	ctx, release, err := s.Topics.Searches.Take(ctx)
	if err != nil {
		return List{}, err
	}
	defer release()
	scan, err := newRunScan(ctx, s.Topics, &f)
	if err != nil {
		return List{}, fmt.Errorf("reading the ledger: %w", err)
	}
	list, err := scan.run(ctx)
	if err != nil {
		return List{}, fmt.Errorf("reading the ledger: %w", err)
	}
	if err := auditlog.HideInRuns(ctx, s.Topics, list.Runs); err != nil {
		return List{}, err
	}
	return s.completeList(ctx, list, f)
}

// Fold reads the wanted events of a job's shard, or of all shards if the name is "", and adds them to the
// ledger l. It begins early enough for the runs that are due since a time. All wanted events must contain
// text, which may be empty. Excerpts of deleted output are removed.
func Fold(ctx context.Context, t *scan.Topics, l *ledger.Ledger, jobName string, since time.Time, text string, wanted func(topic.EventHead) bool) error {
	err := t.EachEvent(ctx, t.ShardOf(jobName), since, text, wanted, func(e run.Event) error {
		l.Fold(e)
		return nil
	})
	if err != nil {
		return err
	}
	return auditlog.HideInLedger(ctx, t, l)
}

// RunOf returns a run whose ID, job and due time are known, or a *NotFoundError. It only
// reads the job's shard from that time on, and so much less than Run.
func (s *Source) RunOf(ctx context.Context, ref Ref) (ledger.Run, error) {
	l := ledger.New(ledger.Options{})
	if err := Fold(ctx, s.Topics, l, ref.Job, ref.Due, string(ref.ID), func(e topic.EventHead) bool { return string(e.Run) == string(ref.ID) }); err != nil {
		return ledger.Run{}, err
	}
	return s.completeRun(ctx, string(ref.ID), l.Runs())
}

// LedgerOf reads all runs of some due times of a job, with their repetitions and their
// parts on hosts, into a ledger. due must be sorted, and not empty.
func LedgerOf(ctx context.Context, t *scan.Topics, jobName string, due []time.Time) (*ledger.Ledger, error) {
	l, wanted := ledger.New(ledger.Options{}), map[string]bool{}
	return l, Fold(ctx, t, l, jobName, due[0], jobName, func(e topic.EventHead) bool {
		if string(e.Job) != jobName || len(e.Run) == 0 {
			return false
		}
		if _, isDue := slices.BinarySearchFunc(due, e.Due, time.Time.Compare); isDue {
			wanted[string(e.Run)] = true
		}
		return wanted[string(e.Run)]
	})
}

// uniquePrefix is the length from which a prefix is taken to name one run, as in lists.
const uniquePrefix = 8

// Run returns the one run whose ID begins with prefix. It first searches the jobs' states, which name the job and due time
// of unfinished and recent runs. For other runs, and for short prefixes, it reads the events of all jobs.
func (s *Source) Run(ctx context.Context, prefix string) (ledger.Run, error) {
	ctx, release, err := s.Topics.Searches.Take(ctx)
	if err != nil {
		return ledger.Run{}, err
	}
	defer release()
	lower := strings.ToLower(prefix)
	var runs []ledger.Run
	err = states.Search(ctx, s.Topics, lower, func(st *jobstate.JobState) { runs = append(runs, remembered(st, lower)...) })
	if err != nil {
		return ledger.Run{}, err
	}
	var within ledger.Run // the job and the due time that limit the search
	if len(runs) == 1 && len(prefix) >= uniquePrefix {
		within = runs[0]
	}
	l := ledger.New(ledger.Options{})
	if err := Fold(ctx, s.Topics, l, within.Job, within.Due, lower, firstWithPrefix([]byte(lower))); err != nil {
		return ledger.Run{}, err
	}
	return s.completeRun(ctx, prefix, append(l.Runs(), runs...))
}

// firstWithPrefix returns a function that selects the events of the runs whose ID begins with prefix. It leaves out most
// runs beyond the ten that an AmbiguousError lists, because a sixteenth of all runs begins with "a".
func firstWithPrefix(prefix []byte) func(topic.EventHead) bool {
	var first []string // sorted
	return func(e topic.EventHead) bool {
		if len(e.Run) == 0 || !bytes.HasPrefix(e.Run, prefix) {
			return false
		}
		i, listed := slices.BinarySearch(first, string(e.Run))
		if !listed {
			first = slices.Insert(first, i, string(e.Run))
			first = first[:min(len(first), MaxMatches)]
		}
		return i < MaxMatches
	}
}

// remembered returns the unfinished and recent runs in a job's state whose ID begins with
// prefix. They lack their attempts, but say where to look for their events.
func remembered(st *jobstate.JobState, prefix string) []ledger.Run {
	var runs []ledger.Run
	add := func(r ledger.Run) {
		if strings.HasPrefix(string(r.ID), prefix) {
			runs = append(runs, r)
		}
	}
	for _, r := range health.Unfinished(st) {
		r.Attempts, r.Needs = nil, nil // the state has too little of them
		add(r)
	}
	for _, r := range st.Recent {
		add(ledger.Run{ID: r.ID, Job: st.Job, Due: r.Due, State: r.State, EndedAt: r.EndedAt})
	}
	return runs
}
