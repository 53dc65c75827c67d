package query

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Deletions returns the runs whose output is deleted, at least those that were due since the given time.
func (t *Topics) Deletions(ctx context.Context, due time.Time) (admin.Deletions, error) {
	all := admin.Deletions{}
	err := t.readSince(ctx, t.Names.Audit(), nil, due.Add(-beforeDue), func(r *kgo.Record) error {
		all.Add(r.Value)
		return nil
	})
	if err != nil && kafka.Classify(err) != kafka.ClassTopicGone { // early releases created no such topic
		return nil, fmt.Errorf("checking for deleted output: %w", err)
	}
	return all, nil
}

// deletionsFor returns the deletions for the runs with these due times. Without any, it reads nothing.
func (t *Topics) deletionsFor(ctx context.Context, due []time.Time) (admin.Deletions, error) {
	if len(due) == 0 {
		return nil, nil
	}
	return t.Deletions(ctx, slices.MinFunc(due, time.Time.Compare))
}

// hideInLedger removes the excerpts of deleted output from the runs of l.
func (t *Topics) hideInLedger(ctx context.Context, l *ledger.Ledger) error {
	deleted, err := t.deletionsFor(ctx, l.DueWithExcerpts())
	for id := range deleted {
		if r, ok := l.Run(id); ok {
			l.Put(deleted.Run(r))
		}
	}
	return err
}

// hideInRuns removes the excerpts of deleted output from runs.
func (t *Topics) hideInRuns(ctx context.Context, runs []ledger.Run) error {
	var due []time.Time
	for i := range runs {
		if runs[i].HasExcerpt() {
			due = append(due, runs[i].Due)
		}
	}
	deleted, err := t.deletionsFor(ctx, due)
	for i := range runs {
		runs[i] = deleted.Run(runs[i])
	}
	return err
}

// hideInLetters removes the excerpts of deleted output from dead letters.
func (t *Topics) hideInLetters(ctx context.Context, letters []admin.DeadLetter) error {
	var due []time.Time
	for i := range letters {
		switch l := &letters[i].DeadLetter; {
		case l.Run != nil && l.Outcome.HasExcerpt():
			due = append(due, l.Run.Due)
		case admin.QuotesRecord(l):
			due = append(due, l.At.Add(-topic.LedgerRetention))
		}
	}
	deleted, err := t.deletionsFor(ctx, due)
	for i := range letters {
		letters[i].DeadLetter, _ = deleted.Letter(letters[i].DeadLetter)
	}
	return err
}

// hideInNotices removes the excerpts of deleted output from the records of notices.
func (t *Topics) hideInNotices(ctx context.Context, entries []admin.Entry) error {
	var due []time.Time
	for i := range entries {
		var n run.Notice
		if err := topic.Unmarshal(entries[i].Record, &n); err == nil && n.Outcome.HasExcerpt() {
			due = append(due, n.Due)
		}
	}
	deleted, err := t.deletionsFor(ctx, due)
	for i := range entries {
		entries[i].Record, _ = deleted.Notice(entries[i].Record)
	}
	return err
}
