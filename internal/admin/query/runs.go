package query

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Runs implements admin.Reader.
func (t *Topics) Runs(ctx context.Context, f admin.RunFilter) (admin.RunList, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return admin.RunList{}, err
	}
	defer release()
	scan, err := t.newRunScan(ctx, &f)
	if err != nil {
		return admin.RunList{}, fmt.Errorf("reading the ledger: %w", err)
	}
	list, err := scan.run(ctx)
	if err != nil {
		return admin.RunList{}, fmt.Errorf("reading the ledger: %w", err)
	}
	if err := t.hideInRuns(ctx, list.Runs); err != nil {
		return admin.RunList{}, err
	}
	return t.completeList(ctx, list, f)
}

// eachEvent calls each for the events of some shards (nil: all) that runs due since the given time can have.
// It decodes only those whose head is wanted. All of those contain text, which may be empty.
func (t *Topics) eachEvent(ctx context.Context, shards []int32, since time.Time, text string, wanted func(topic.EventHead) bool, each func(run.Event) error) error {
	if err := t.searchSince(ctx, t.Names.Events(), shards, since.Add(-beforeDue), containing(text), decodeWanted(wanted, each)); err != nil {
		return fmt.Errorf("reading the ledger: %w", err)
	}
	return nil
}

// decodeWanted returns a function that calls each for a record if it is a readable event whose head is wanted.
func decodeWanted(wanted func(topic.EventHead) bool, each func(run.Event) error) func(*kgo.Record) error {
	return func(r *kgo.Record) error {
		if head, unreadable := topic.PeekEvent(r.Value); unreadable == nil && wanted(head) {
			if e, unreadable := topic.DecodeEvent(r.Value); unreadable == nil {
				return each(e)
			}
		}
		return nil
	}
}

// fold adds to l the wanted events in the shard of a job, or in all shards (""), as eachEvent finds them.
func (t *Topics) fold(ctx context.Context, l *ledger.Ledger, jobName string, since time.Time, text string, wanted func(topic.EventHead) bool) error {
	err := t.eachEvent(ctx, t.shardOf(jobName), since, text, wanted, func(e run.Event) error {
		l.Fold(e)
		return nil
	})
	if err != nil {
		return err
	}
	return t.hideInLedger(ctx, l)
}

// RunOf returns a run whose job and due time are known, or a *admin.NoRunError. It reads
// less than Run.
func (t *Topics) RunOf(ctx context.Context, ref admin.RunRef) (ledger.Run, error) {
	l := ledger.New(ledger.Options{})
	if err := t.fold(ctx, l, ref.Job, ref.Due, string(ref.ID), func(e topic.EventHead) bool { return string(e.Run) == string(ref.ID) }); err != nil {
		return ledger.Run{}, err
	}
	return t.completeRun(ctx, string(ref.ID), l.Runs())
}

// LedgerOf returns a ledger with all runs of some due times of a job. due must be sorted, and not empty.
func (t *Topics) LedgerOf(ctx context.Context, jobName string, due []time.Time) (*ledger.Ledger, error) {
	l, wanted := ledger.New(ledger.Options{}), map[string]bool{}
	return l, t.fold(ctx, l, jobName, due[0], jobName, func(e topic.EventHead) bool {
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

// Run implements admin.Reader. Job states contain the unfinished and the recent runs. For
// others, and for short prefixes, it reads the events of all jobs.
func (t *Topics) Run(ctx context.Context, prefix string) (ledger.Run, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return ledger.Run{}, err
	}
	defer release()
	lower := strings.ToLower(prefix)
	var runs []ledger.Run
	err = t.searchStates(ctx, lower, func(st *jobstate.JobState) { runs = append(runs, remembered(st, lower)...) })
	if err != nil {
		return ledger.Run{}, err
	}
	var within ledger.Run // the job and the due time that limit the search
	if len(runs) == 1 && len(prefix) >= uniquePrefix {
		within = runs[0]
	}
	l := ledger.New(ledger.Options{})
	if err := t.fold(ctx, l, within.Job, within.Due, lower, firstWithPrefix([]byte(lower))); err != nil {
		return ledger.Run{}, err
	}
	return t.completeRun(ctx, prefix, append(l.Runs(), runs...))
}

// firstWithPrefix returns a function that selects the events of the runs whose ID begins with prefix. It leaves
// out most of those that an admin.AmbiguousError would not list: a sixteenth of all runs begins with "a".
func firstWithPrefix(prefix []byte) func(topic.EventHead) bool {
	var first []string // sorted
	return func(e topic.EventHead) bool {
		if len(e.Run) == 0 || !bytes.HasPrefix(e.Run, prefix) {
			return false
		}
		i, listed := slices.BinarySearch(first, string(e.Run))
		if !listed {
			first = slices.Insert(first, i, string(e.Run))
			first = first[:min(len(first), admin.MaxMatches)]
		}
		return i < admin.MaxMatches
	}
}

// remembered returns what the job states say about the runs whose ID begins with prefix.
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
