package runs

import (
	"context"
	"errors"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// AwaitFirstEvent waits for the first event of a requested run, and returns the run as of that
// event. It shows whether the shard has accepted or skipped the request.
func AwaitFirstEvent(ctx context.Context, t *scan.Topics, r Ref) (ledger.Run, error) {
	from, err := t.OffsetsAt(ctx, t.Names.Events(), t.ShardOf(r.Job), r.Due.Add(-scan.BeforeDue))
	if err != nil {
		return ledger.Run{}, err
	}
	return FollowEvents(ctx, t, r.ID, from, func(*ledger.Run) bool { return true })
}

// FollowEvents follows the events topic from some offsets on, and returns the run with that ID
// as soon as done accepts it. Only the end of ctx limits the wait.
func FollowEvents(ctx context.Context, t *scan.Topics, id run.ID, from map[int32]int64, done func(*ledger.Run) bool) (ledger.Run, error) {
	l := ledger.New(ledger.Options{})
	ofRun := func(e topic.EventHead) bool { return string(e.Run) == string(id) }
	err := fetch.Follow(ctx, t.Kafka, t.Names.Events(), from, fetch.ReadCommitted, scan.DecodeWanted(ofRun, func(e run.Event) error {
		l.Fold(e)
		if r, ok := l.Run(id); ok && done(&r) {
			return scan.ErrDone
		}
		return nil
	}))
	if err != nil && !errors.Is(err, scan.ErrDone) {
		return ledger.Run{}, err
	}
	end, _ := l.Run(id)
	return end, nil
}
