package owner

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// term wires the parts that run a shard from one take-over to the next error or owner. It belongs to the owner's
// goroutine, and is dropped as a whole after an error.
type term struct {
	group     *Group
	status    *status.Shard
	refused   *refusals
	producer  *txn.Producer
	state     *ownership.State
	committer *committer
	stepper   *stepper
	loaded    loadResult
}

// TransactionalID returns the transactional ID that all owners of a shard use, one after the other. Kafka lets only
// the producer that took the ID last commit, which is how a new owner fences the previous one. Package recovery uses
// the ID to write a shard's states while no scheduler runs.
func TransactionalID(names topic.Names, shard int32) string {
	return names.Prefix + "scheduler." + strconv.Itoa(int(shard))
}

// takeOver begins a term. It takes the shard's transactional ID, which aborts the open transaction of the previous owner and
// keeps it from committing again. The core is still empty, so load must follow. The caller must close the producer.
func takeOver(ctx context.Context, g *Group, st *status.Shard, refused *refusals) (*term, error) {
	p := g.p
	options, err := p.Kafka.LongPollsWhenIdle()
	if err != nil {
		return nil, err
	}
	options = append(options, kgo.TransactionTimeout(txn.ShardTimeout), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	producer, err := txn.Open(ctx, p.Kafka, TransactionalID(p.Names, st.Number), options...)
	if err != nil {
		return nil, fmt.Errorf("fencing the shard's last owner: %w", err)
	}
	config := shard.Config{Shard: st.Number, By: p.Name, Lead: leadWithOffset(p.Options.Lead), BatchWindow: shard.BatchWindowFor(p.Options.Lead)}
	state := &ownership.State{Core: shard.New(config, nil), Intake: shard.NewIntake(p.Options.Lead)}
	c := &committer{p: p, status: st, state: state, producer: producer, refused: refused}
	c.producerID.Store(producer.ID())
	s := &stepper{p: p, status: st, state: state, committer: c}
	return &term{group: g, status: st, refused: refused, producer: producer, state: state, committer: c, stepper: s}, nil
}

// leadWithOffset returns the lead that takeOver gives the core: half a second more if lead is whole seconds. Most runs start
// at full seconds. Without the offset, later runs would be staged and claimed at those same instants, and would compete with
// the starts for Kafka and the processors.
func leadWithOffset(lead time.Duration) time.Duration {
	if lead == 0 || lead%time.Second != 0 {
		return lead
	}
	return lead + time.Second/2
}

// load fills the core from the log, and commits its first decisions. It is called once in each term, after takeOver.
func (t *term) load(ctx context.Context) error {
	l := &loader{
		p: t.group.p, number: t.status.Number, client: t.producer.Client(), state: t.state, refused: t.refused,
		committer: t.committer, stepper: t.stepper, fieldTables: &t.group.fieldTables, slots: t.group.loadSlots, result: &t.loaded,
	}
	return l.load(ctx)
}

// run starts the goroutines that read for the shard, and steps it until ctx ends or an error occurs. serve calls it
// after load. It returns when the consumer and the timer feed have ended, so that they never overlap with the next term.
func (t *term) run(ctx context.Context, snapshots <-chan Snapshot) error {
	p, number := t.group.p, t.status.Number
	batches := make(chan batch)
	in := &inbox{
		p: p, status: t.status, state: t.state, pace: &t.stepper.pace, headers: &t.committer.headers, turns: &t.group.turns,
		batches: batches, snapshots: snapshots, timers: &timerProgress{wanted: make(chan struct{}), applied: make(chan struct{}, 1)},
	}
	in.updateTimerFeed()
	c := &consumer{
		p: p, number: number, client: t.producer.Client(), decoder: t.loaded.decoder,
		producerID: &t.committer.producerID, termBegan: t.loaded.ends.Events, timersQueued: &in.timers.queued,
	}
	feed := &timerFeed{p: p, status: t.status, progress: in.timers, into: batches, muted: t.refused.isMuted(p.Names.TimerState())}

	var readers sync.WaitGroup
	defer readers.Wait()
	consuming, stopConsumer := context.WithCancel(context.WithoutCancel(ctx)) // save still needs the consumer when ctx has ended
	defer stopConsumer()
	feeding, stopFeed := context.WithCancel(ctx)
	defer stopFeed()
	from := t.state.Intake.Read
	readers.Go(func() { c.run(consuming, from, batches) })
	readers.Go(func() { feed.run(feeding) })

	defer p.Metrics.Lag.DeleteLabelValues(strconv.Itoa(int(number)))
	defer in.turns.leave(in)
	t.group.saveRounds.join()
	defer t.group.saveRounds.leave()
	return t.steps(ctx, consuming, in)
}

// steps is the main loop of a loaded shard: it gathers inputs, and then decides and commits. run calls it when the readers
// have started. When ctx ends because the process stops, it saves the shard, for which it uses the context saving.
func (t *term) steps(ctx, saving context.Context, in *inbox) error {
	retryLocks := time.After(tryClosedAgain)
	for {
		select {
		case <-retryLocks:
			if t.refused.hasLocks() {
				return errRetryLocks
			}
		default:
		}
		inputs, err := in.gather(ctx)
		if err != nil || errors.Is(context.Cause(ctx), errHandedOver) {
			return err
		}
		if ctx.Err() != nil {
			return save(saving, in, t.stepper, &t.group.saveRounds, inputs)
		}
		if err := t.stepper.step(ctx, append(inputs, t.refused.reopenClusters(time.Now())...)); err != nil {
			return err
		}
		in.turns.leave(in)
		in.updateTimerFeed()
	}
}
