package app

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// passivePollInterval is how often a scheduler looks whether its Kafka is marked passive.
const passivePollInterval = 3 * time.Second

// ErrPassive ends a scheduler whose Kafka is marked while it works. Whatever starts it
// again starts one that waits.
var ErrPassive = errors.New("stopping, because this Kafka was marked passive and another one is in use. Run `belfry status` for details")

// awaitActive returns when this Kafka is not marked passive. A scheduler that waits for
// that is ready: there is nothing to repair.
func (n *process) awaitActive(ctx context.Context) error {
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	return n.awaitPassive(ctx, false, func() {
		go n.announceWaiting(waiting)
		n.Log.Info("waiting, because this Kafka is marked passive (on standby)", "do", "belfry status")
		n.startup.observe(func(time.Time) []readiness.Reason { return nil })
	})
}

// announceWaiting lets status see this scheduler until ctx ends. A heartbeat would give it shards.
func (n *process) announceWaiting(ctx context.Context) {
	for ctx.Err() == nil {
		n.client.ProduceSync(ctx, &kgo.Record{Topic: n.Names.Members(), Key: []byte(topicadmin.WaitingKeyPrefix + n.Name)}) // status shows if it fails
		clock.Sleep(ctx, passivePollInterval)
	}
}

// hasMoved returns the function that tells a server whether the jobs have left its Kafka or its data folder.
func (n *process) hasMoved() func(context.Context) bool {
	if n.folderMoved {
		return func(ctx context.Context) bool {
			passive, _ := n.admin.Passive(ctx)
			return passive
		}
	}
	return n.topics.CachedMoved()
}

// runPassive runs an Up whose broker is marked passive: it shows the history and runs nothing.
func (o *UpOptions) runPassive(ctx context.Context, n *process, b *broker.Broker) error {
	flags := diagnosis.Flags(b.Addrs(), n.Names.Prefix)
	what := []any{"do", "belfry passive off " + flags + ", and start it again"}
	switch m, err := recovery.ReadMove(o.Dir); {
	case err != nil:
		return err
	case m != nil && m.Done:
		n.folderMoved = true
		what = []any{"moved_to", m.To}
	case m != nil:
		n.folderMoved = true
		what = []any{"moving_to", m.To, "do", "stop it, and run belfry move again"}
	}
	o.Log.Warn("jobs are not running because this data folder is marked passive", what...)
	if o.HTTP.Addr != "" {
		if err := o.serve(ctx, n, b, n.ensure); err != nil {
			return err
		}
	}
	return o.wait(ctx, n)
}

// failWhenPassive fails when this Kafka is marked passive.
func (n *process) failWhenPassive(ctx context.Context) error {
	if err := n.awaitPassive(ctx, true, func() {}); err != nil {
		return err
	}
	return ErrPassive
}

// awaitPassive waits until this Kafka is marked passive, or is not. It calls waiting once
// if it has to wait. While Kafka does not answer, it assumes nothing.
func (n *process) awaitPassive(ctx context.Context, passive bool, waiting func()) error {
	for first := true; ; {
		marked, err := n.admin.Passive(ctx)
		if err == nil && !first && !marked && !passive {
			// The mark was just removed. A broker that still has it would end this scheduler.
			err = n.admin.AwaitPassive(ctx, false)
		}
		if kafka.Denied(err) {
			if first {
				n.Log.Warn("this scheduler cannot check whether its Kafka is marked passive", "error", err, "do", "belfry acls scheduler")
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

// refuseCopy returns an error if the topics are a mirror's copy. A member that cannot read the states starts
// nevertheless, because each owner of a shard checks this too.
func (n *process) refuseCopy(ctx context.Context) error {
	if n.Join != nil { // a host may not ask
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	if err := owner.CheckOriginal(ctx, n.client, n.Names); errors.Is(err, owner.ErrCopy) {
		return err
	}
	return nil
}
