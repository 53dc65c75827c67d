package membership

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// At the start, a scheduler reads the heartbeats of the last heartbeatsSince, because a member without one in that time is gone.
// It reads at least heartbeatsLeast for the case that its clock is ahead. Without any heartbeats,
// it would see no other scheduler, and take over all shards for a moment.
const heartbeatsSince, heartbeatsLeast, heartbeatsMost = 5 * time.Minute, 10_000, 200_000

// ErrReplaced means that a newer process uses this scheduler's name.
var ErrReplaced = errors.New("a newer scheduler of the same name has taken over")

// Run joins the other members, and then keeps an owner running for each shard that belongs to this scheduler. scheduler.Run calls it
// once. When ctx ends, it waits until the owners have saved their shards, and only then sends the last heartbeat, on which other
// schedulers take over. It returns ErrReplaced if a newer process uses the same name.
func Run(ctx context.Context, p *process.Process, owners *owner.Group) error {
	failed := func(err error) error {
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return fmt.Errorf("scheduler %s: %w", p.Name, err)
	}
	partitions, err := p.Queues.Count(ctx, p.Names.Members())
	if err != nil {
		return failed(err)
	}
	h, err := newHeartbeater(p, min(int(partitions), member.LanesMost))
	if err != nil {
		return failed(err)
	}
	defer h.sender.Close()
	if f, err := p.Queues.Admin.Lanes(ctx); err == nil && f.Problem != "" {
		p.Log.Warn("a single broker failure can delay runs", "reason", f.Check+": "+f.Problem, "do", f.Remedy)
	}
	w := newWatcher(p, owners, &h.sent, h.sender.Lanes())
	next, err := w.catchUp(ctx)
	if err != nil {
		return failed(fmt.Errorf("reading the members: %w", err))
	}
	if err := refuseOlder(ctx, p, w); err != nil {
		return failed(err)
	}
	if p.ControlPartitions, err = p.Queues.Count(ctx, p.Names.Control()); err != nil {
		return failed(err)
	}
	p.Incarnation = w.view.Incarnation(p.Name, p.Clock.Born)
	w.clocks = startClockMonitor(p, &w.view)

	var heartbeats sync.WaitGroup
	heartbeating, stopHeartbeats := context.WithCancel(context.WithoutCancel(ctx))
	heartbeats.Go(func() { h.sender.Run(heartbeating) })
	err = w.watch(ctx, next)
	stopHeartbeats()
	heartbeats.Wait()
	h.sender.Last(h.heartbeat(math.MaxInt64))
	return err
}
