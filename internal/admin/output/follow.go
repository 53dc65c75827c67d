package output

import (
	"context"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Follow calls each for the output of a run as it arrives in Kafka, and returns the run once it has ended and its last
// output is there. Attempt 0 means all attempts. It calls each from one goroutine at a time, and never after it has
// returned.
func Follow(ctx context.Context, source *runs.Source, f runs.Ref, attempt int, each func(run.Output) error) (ledger.Run, error) {
	deleted, err := auditlog.ReadDeletions(ctx, source.Topics, f.Due)
	if err != nil {
		return ledger.Run{}, err
	}
	if _, ok := deleted[f.ID]; ok { // only the output of a run that has ended can be deleted
		if err := Read(ctx, source, f, attempt, each); err != nil {
			return ledger.Run{}, err
		}
		return source.RunOf(ctx, f)
	}
	from, err := source.Topics.OffsetsAt(ctx, source.Topics.Names.Events(), source.Topics.ShardOf(f.Job), f.Due.Add(-scan.BeforeDue))
	if err != nil {
		return ledger.Run{}, err
	}
	o := newCollector(f.ID, attempt, each)
	shown := make(chan error, 1)
	following, stop := context.WithCancel(ctx)
	var reader sync.WaitGroup
	reader.Go(func() { shown <- followOutput(following, source.Topics, f, o) })
	defer reader.Wait()
	defer stop()
	end, err := runs.FollowEvents(ctx, source.Topics, f.ID, from, (*ledger.Run).Ended)
	if err != nil {
		return ledger.Run{}, err
	}
	last := end.LastToWrite()
	if last == 0 {
		return end, nil // it was skipped or wrote nothing
	}
	if err := o.await(last, shown, Patience(&end, time.Now())); err != nil {
		return end, err
	}
	stop()
	reader.Wait()
	if o.closed < last { // the reader may only have been slow
		return end, readOutput(ctx, source.Topics, f, o)
	}
	return end, nil
}

// Patience returns how long a follower waits for the last output of a run that has ended. A worker sends
// output separately from its report of the end, so it may arrive up to 15 s later.
func Patience(r *ledger.Run, now time.Time) time.Duration {
	last, _ := r.Last()
	if last.Outcome == nil || last.Outcome.OutputBytes == 0 {
		return closingWait
	}
	left := outputLag - now.Sub(r.EndedAt)
	return min(max(left, closingWait), outputLag)
}
