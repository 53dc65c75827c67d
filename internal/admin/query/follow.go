package query

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// errEnded stops a read that has all it needs.
var errEnded = errors.New("ended")

// Follow implements admin.Inspector. It calls each from a single goroutine, and never
// after it has returned.
func (t *Topics) Follow(ctx context.Context, f admin.RunRef, attempt int, each func(run.Output) error) (ledger.Run, error) {
	deleted, err := t.Deletions(ctx, f.Due)
	if err != nil {
		return ledger.Run{}, err
	}
	if _, ok := deleted[f.ID]; ok { // only the output of a run that has ended can be deleted
		if err := t.Output(ctx, f, attempt, each); err != nil {
			return ledger.Run{}, err
		}
		return t.RunOf(ctx, f)
	}
	from, err := t.offsetsAt(ctx, t.Names.Events(), t.shardOf(f.Job), f.Due.Add(-beforeDue))
	if err != nil {
		return ledger.Run{}, err
	}
	o := newOutput(f.ID, attempt, each)
	shown := make(chan error, 1)
	following, stop := context.WithCancel(ctx)
	var reader sync.WaitGroup
	reader.Go(func() { shown <- t.followOutput(following, f, o) })
	defer reader.Wait()
	defer stop()
	end, err := t.followEvents(ctx, f.ID, from, (*ledger.Run).Ended)
	if err != nil {
		return ledger.Run{}, err
	}
	last := end.LastToWrite()
	if last == 0 {
		return end, nil // it was skipped or wrote nothing
	}
	if err := o.await(last, shown, patienceFor(&end, time.Now())); err != nil {
		return end, err
	}
	stop()
	reader.Wait()
	if o.closed < last { // the reader may only have been slow
		return end, t.readOutput(ctx, f, o)
	}
	return end, nil
}

// patienceFor returns how long the output of a run that has ended may still take to arrive.
func patienceFor(r *ledger.Run, now time.Time) time.Duration {
	last, _ := r.Last()
	if last.Outcome == nil || last.Outcome.OutputBytes == 0 {
		return closingWait
	}
	left := outputLag - now.Sub(r.EndedAt)
	return min(max(left, closingWait), outputLag)
}

// Decision waits for the first event of a requested run, which says what its shard has done with it.
func (t *Topics) Decision(ctx context.Context, r admin.RunRef) (ledger.Run, error) {
	from, err := t.offsetsAt(ctx, t.Names.Events(), t.shardOf(r.Job), r.Due.Add(-beforeDue))
	if err != nil {
		return ledger.Run{}, err
	}
	return t.followEvents(ctx, r.ID, from, func(*ledger.Run) bool { return true })
}

// followEvents folds the events of a run until it is done.
func (t *Topics) followEvents(ctx context.Context, id run.ID, from map[int32]int64, done func(*ledger.Run) bool) (ledger.Run, error) {
	l := ledger.New(ledger.Options{})
	ofRun := func(e topic.EventHead) bool { return string(e.Run) == string(id) }
	err := fetch.Follow(ctx, t.Kafka, t.Names.Events(), from, fetch.ReadCommitted, decodeWanted(ofRun, func(e run.Event) error {
		l.Fold(e)
		if r, ok := l.Run(id); ok && done(&r) {
			return errEnded
		}
		return nil
	}))
	if err != nil && !errors.Is(err, errEnded) {
		return ledger.Run{}, err
	}
	end, _ := l.Run(id)
	return end, nil
}
