package membership

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// olderWait is how long a starting scheduler waits for another heartbeat of one that is too old.
const olderWait = member.IdleEvery + time.Second

// refuseOlder returns an error if a scheduler is running whose release cannot share the shards with this one. It runs
// before this scheduler's first heartbeat, so the older one goes on undisturbed.
//
// A scheduler that was killed stays live in the view until another one runs. So only a new heartbeat counts.
func refuseOlder(ctx context.Context, p *process.Process, first *watcher) error {
	seen := member.TooOld(first.view.Schedulers())
	if len(seen) == 0 {
		return nil
	}
	if !clock.Sleep(ctx, olderWait) {
		return ctx.Err()
	}
	second := &watcher{p: p, lastEcho: first.lastEcho}
	if _, err := second.catchUp(ctx); err != nil {
		return fmt.Errorf("reading the members: %w", err)
	}
	for id, latest := range member.TooOld(second.view.Schedulers()) {
		if latest.Seq != seen[id].Seq {
			return fmt.Errorf("cannot run beside scheduler %s, which is older than release %s. Stop all older members first, or upgrade them to %[2]s", id, member.PreviousRelease)
		}
	}
	return nil
}
