package owner

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// requestsEvery is how often a shard that waits for the clock looks for new requests.
	requestsEvery = 500 * time.Millisecond
	// requestsWithin limits one such look, so that the wait also ends while Kafka does not answer.
	requestsWithin = 5 * time.Second
)

// awaitClock returns when the time is no longer in doubt. step calls it in place of the core, and a load calls it when the core knows
// its runs. The result is always an error, because only a new load reads the edits and pauses of that time before it catches up.
//
// Two requests cannot wait that long: `belfry clock accept` and `belfry cancel`. So awaitClock reads the requests on its own. It
// commits nothing, and the next term handles all of them in their order.
func (s *stepper) awaitClock(ctx context.Context) error {
	next := s.state.Intake.Handled().Commands
	for s.p.Clock.InDoubt() {
		var err error
		next, err = s.readUrgentRequests(ctx, next)
		if err != nil && ctx.Err() == nil {
			s.p.Log.Debug("cannot read requests while jobs wait for the clock; retrying", "shard", s.status.Number, "error", err)
		}
		if !clock.Sleep(ctx, requestsEvery) {
			return ctx.Err()
		}
	}
	return errWaitedForClock
}

// readUrgentRequests carries out the urgent requests from an offset on, and returns the offset for the next call, also after an error.
func (s *stepper) readUrgentRequests(ctx context.Context, from int64) (next int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestsWithin)
	defer cancel()
	name, number := s.p.Names.Commands(), s.status.Number
	end, err := fetch.LastStableOffset(ctx, s.p.Client, name, number)
	if err != nil || end <= from {
		return from, err
	}
	next = from
	ends, err := fetch.ReadFrom(ctx, s.p.Kafka, name, map[int32]int64{number: from}, fetch.ReadCommitted, func(r *kgo.Record) error {
		if err := s.takeUrgentRequest(ctx, r); err != nil {
			return err
		}
		next = r.Offset + 1
		return nil
	})
	if err != nil {
		return next, err
	}
	return max(next, ends[number]), nil
}

// takeUrgentRequest confirms the time or stops a command, if the record asks for that.
func (s *stepper) takeUrgentRequest(ctx context.Context, record *kgo.Record) error {
	requested, readable := (&decoder{p: s.p}).command(record).(shard.Requested)
	if !readable { // the next term writes its dead letter
		return nil
	}
	r := &requested.Request
	if r.Type == run.RequestAcceptClock {
		s.p.Clock.Confirm(r.Due)
	}
	for _, c := range s.state.Core.Cancels(r, time.Now()) {
		value, err := topic.EncodeControl(c)
		if err != nil {
			return err
		}
		partition := topic.ControlPartition(c.Cluster, s.p.ControlPartitions)
		control := &kgo.Record{Topic: s.p.Names.Control(), Partition: partition, Key: []byte(topic.ControlKey(&c)), Value: value}
		if err := s.p.Client.ProduceSync(ctx, control).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}
