package query

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxRunsPerJob limits the runs, and the skips, that a ledger keeps per job.
const maxRunsPerJob = 10_000

// ledger folds the events of a job, or of all jobs (""), that were written since the
// given time or up to beforeDue earlier.
func (t *Topics) ledger(ctx context.Context, jobName string, since time.Time) (*ledger.Ledger, error) {
	l := ledger.New(ledger.Options{PerJob: maxRunsPerJob})
	err := t.readSince(ctx, t.Names.Events(), t.shardOf(jobName), since.Add(-beforeDue), func(r *kgo.Record) error {
		if e, err := topic.DecodeEvent(r.Value); err == nil && (jobName == "" || e.Job == jobName) {
			l.Fold(e)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the ledger: %w", err)
	}
	return l, t.hideInLedger(ctx, l)
}

// Runs implements admin.Reader. A run lacks the events from more than beforeDue before
// f.Since.
func (t *Topics) Runs(ctx context.Context, f admin.RunFilter) (admin.RunList, error) {
	since := f.Since
	if f.AllRunning() {
		states, err := t.States(ctx, f.Job)
		if err != nil {
			return admin.RunList{}, err
		}
		for _, st := range states.Jobs {
			for _, a := range st.Active {
				if started := cmp.Or(a.Started, a.NotBefore); a.Phase == phase.Running && started.Before(since) {
					since = started
				}
			}
		}
	}
	l, err := t.ledger(ctx, f.Job, since)
	if err != nil {
		return admin.RunList{}, err
	}
	list := f.Select(l.Runs())
	list.Dropped = l.Dropped()
	return list, nil
}

// RunOf returns a run whose job and due time are known, or a *admin.NoRunError. It reads
// less than Run.
func (t *Topics) RunOf(ctx context.Context, ref admin.RunRef) (ledger.Run, error) {
	l, id := ledger.New(ledger.Options{}), []byte(ref.ID)
	err := t.readSince(ctx, t.Names.Events(), t.shardOf(ref.Job), ref.Due.Add(-beforeDue), func(r *kgo.Record) error {
		if !bytes.Contains(r.Value, id) { // much faster than decoding
			return nil
		}
		if e, err := topic.DecodeEvent(r.Value); err == nil && e.Run == ref.ID {
			l.Fold(e)
		}
		return nil
	})
	if err != nil {
		return ledger.Run{}, fmt.Errorf("reading the ledger: %w", err)
	}
	if err := t.hideInLedger(ctx, l); err != nil {
		return ledger.Run{}, err
	}
	if r, ok := l.Run(ref.ID); ok {
		return r, nil
	}
	return ledger.Run{}, &admin.NoRunError{Prefix: string(ref.ID)}
}

// LedgerOf returns a ledger with all runs of some due times of a job. due must be sorted, and not empty.
func (t *Topics) LedgerOf(ctx context.Context, jobName string, due []time.Time) (*ledger.Ledger, error) {
	l, wanted := ledger.New(ledger.Options{}), map[run.ID]bool{}
	err := t.readSince(ctx, t.Names.Events(), t.shardOf(jobName), due[0].Add(-beforeDue), func(r *kgo.Record) error {
		if string(r.Key) != jobName {
			return nil
		}
		e, err := topic.DecodeEvent(r.Value)
		if aboutRun := err == nil && e.Run != ""; !aboutRun {
			return nil
		}
		if _, isDue := slices.BinarySearchFunc(due, e.Due, time.Time.Compare); isDue || wanted[e.Run] {
			wanted[e.Run] = true
			l.Fold(e)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the ledger: %w", err)
	}
	return l, t.hideInLedger(ctx, l)
}

// uniquePrefix is the length from which a prefix is taken to name one run, as in lists.
const uniquePrefix = 8

// Run implements admin.Reader. Job states contain the unfinished and the recent runs. For
// others, and for short prefixes, it reads the events of all jobs.
func (t *Topics) Run(ctx context.Context, prefix string) (ledger.Run, error) {
	states, err := t.States(ctx, "")
	if err != nil {
		return ledger.Run{}, err
	}
	runs := remembered(states.Jobs, strings.ToLower(prefix))
	var within ledger.Run // the job and the due time that limit the search
	if len(runs) == 1 && len(prefix) >= uniquePrefix {
		within = runs[0]
	}
	l, err := t.ledger(ctx, within.Job, within.Due)
	if err != nil {
		return ledger.Run{}, err
	}
	return admin.OnlyRun(prefix, append(l.Find(strings.ToLower(prefix)), runs...))
}

// remembered returns what the job states say about the runs whose ID begins with prefix.
func remembered(states map[string]jobstate.JobState, prefix string) []ledger.Run {
	var runs []ledger.Run
	add := func(r ledger.Run) {
		if strings.HasPrefix(string(r.ID), prefix) {
			runs = append(runs, r)
		}
	}
	for name, st := range states {
		for _, r := range admin.Unfinished(&st) {
			r.Attempts, r.Needs = nil, nil // the state has too little of them
			add(r)
		}
		for _, r := range st.Recent {
			add(ledger.Run{ID: r.ID, Job: name, Due: r.Due, State: r.State, EndedAt: r.EndedAt})
		}
	}
	return runs
}
