package loop

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
)

// measureEvery is how long one measurement of the CPUs takes.
const measureEvery = time.Second

// cpuDemand tells FollowCPUUse whether the latest heartbeat has asked for measurements. Only the loop sends.
type cpuDemand chan bool

// set replaces the answer that FollowCPUUse has not read yet, and so never blocks.
func (d cpuDemand) set(needed bool) {
	select {
	case <-d:
	default:
	}
	d <- needed
}

// FollowCPUUse measures the commands for as long as heartbeats ask for it, and sends the loop each result. It
// runs on a goroutine of its own from after Adopt until ctx ends. An idle or healthy worker measures nothing.
func (l *Loop) FollowCPUUse(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case needed := <-l.cpuDemand:
			if needed {
				l.measureWhileNeeded(ctx)
			}
		}
	}
}

func (l *Loop) measureWhileNeeded(ctx context.Context) {
	meter := l.cfg.Meter
	meter.Reset()
	previous := meter.Sample(ctx, l.cfg.Self.Mono())
	for needed := true; needed && clock.Sleep(ctx, measureEvery); {
		next := meter.Sample(ctx, l.cfg.Self.Mono())
		l.cfg.Inbox.Send(meter.Between(previous, next))
		previous = next
		select {
		case needed = <-l.cpuDemand:
		default:
		}
	}
}
