package auditlog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// ReadDeletions returns the runs whose output users have deleted, from the audit log. It
// has at least those that were due since the given time.
func ReadDeletions(ctx context.Context, t *scan.Topics, due time.Time) (Deletions, error) {
	all := Deletions{}
	err := t.ReadSince(ctx, t.Names.Audit(), nil, due.Add(-scan.BeforeDue), func(r *kgo.Record) error {
		all.Add(r.Value)
		return nil
	})
	if err != nil && kafka.Classify(err) != kafka.ClassTopicGone { // early releases created no such topic
		return nil, fmt.Errorf("checking for deleted output: %w", err)
	}
	return all, nil
}

// ReadDeletionsFor returns the deletions that can concern runs with these due times. Without any due time, it does not read Kafka.
func ReadDeletionsFor(ctx context.Context, t *scan.Topics, due []time.Time) (Deletions, error) {
	if len(due) == 0 {
		return nil, nil
	}
	return ReadDeletions(ctx, t, slices.MinFunc(due, time.Time.Compare))
}

// HideInLedger removes from the runs of l what they quote of output that a user has
// deleted. The events in Kafka still have those bytes.
func HideInLedger(ctx context.Context, t *scan.Topics, l *ledger.Ledger) error {
	deleted, err := ReadDeletionsFor(ctx, t, l.DueWithExcerpts())
	for id := range deleted {
		if r, ok := l.Run(id); ok {
			l.Put(deleted.Run(r))
		}
	}
	return err
}

// HideInRuns removes from the runs, in place, what they quote of output that a user has
// deleted. It only reads the audit log if one of them quotes any.
func HideInRuns(ctx context.Context, t *scan.Topics, runs []ledger.Run) error {
	var due []time.Time
	for i := range runs {
		if runs[i].HasExcerpt() {
			due = append(due, runs[i].Due)
		}
	}
	deleted, err := ReadDeletionsFor(ctx, t, due)
	for i := range runs {
		runs[i] = deleted.Run(runs[i])
	}
	return err
}
