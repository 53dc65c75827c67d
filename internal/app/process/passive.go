package process

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// passivePollInterval is how often a scheduler looks whether its Kafka is marked passive.
const passivePollInterval = 3 * time.Second

// ErrPassive ends a scheduler whose Kafka is marked passive while it works. When its service manager starts it again,
// it waits for the mark to go.
var ErrPassive = errors.New("stopping, because this Kafka was marked passive and another one is in use. Run `belfry status` for details")

// AwaitActive holds the start of a scheduler while its Kafka is marked passive, that is, on standby for another one. A
// scheduler that waits counts as ready, because there is nothing to repair.
func (p *Process) AwaitActive(ctx context.Context) error {
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	return p.awaitPassive(ctx, false, func() {
		go p.announceWaiting(waiting)
		p.Log.Info("waiting, because this Kafka is marked passive (on standby)", "do", "belfry status")
		p.startup.Observe(func(time.Time) []readiness.Reason { return nil })
	})
}

// announceWaiting writes a record every few seconds until ctx ends, so that belfry status shows this scheduler as
// waiting on a passive Kafka. It cannot send a heartbeat, because that would give it shards.
func (p *Process) announceWaiting(ctx context.Context) {
	for ctx.Err() == nil {
		p.Client.ProduceSync(ctx, &kgo.Record{Topic: p.Names.Members(), Key: []byte(topicadmin.WaitingKeyPrefix + p.Name)}) // status shows if it fails
		clock.Sleep(ctx, passivePollInterval)
	}
}

// FailWhenPassive blocks until this Kafka is marked passive, and then returns ErrPassive. It runs beside a scheduler
// and ends its process, so that jobs do not run on two Kafkas.
func (p *Process) FailWhenPassive(ctx context.Context) error {
	if err := p.awaitPassive(ctx, true, func() {}); err != nil {
		return err
	}
	return ErrPassive
}

// awaitPassive polls until this Kafka is marked passive, or until it is not if passive is false. It calls waiting once
// if it has to wait. While Kafka does not answer, it goes on polling. If the ACLs forbid the question, it assumes that
// the Kafka is active.
func (p *Process) awaitPassive(ctx context.Context, passive bool, waiting func()) error {
	for first := true; ; {
		marked, err := p.Admin.Passive(ctx)
		if err == nil && !first && !marked && !passive {
			// The mark was just removed. A broker that still has it would end this scheduler.
			err = p.Admin.AwaitPassive(ctx, false)
		}
		if kafka.Denied(err) {
			if first {
				p.Log.Warn("this scheduler cannot check whether its Kafka is marked passive", "error", err, "do", "belfry acls scheduler")
			}
			marked, err = false, nil
		}
		if err == nil && marked == passive {
			return nil
		}
		if err == nil && first {
			waiting()
			first = false
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(passivePollInterval):
		}
	}
}
