package heartbeat

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// lastWait limits the time for sending the last heartbeat.
const lastWait = 3 * time.Second

// tickJitter is how late a tick may be noticed without costing an idle member an additional heartbeat.
const tickJitter = 50 * time.Millisecond

// Options are the settings of a Beater.
type Options struct {
	Kafka kafka.Options
	Topic string // members, with its prefix
	Lanes int
	Every time.Duration
	// Aligned is as in clock.Ticks.
	Aligned bool
	Log     *slog.Logger

	// Next returns the next heartbeat, or false if none is to be sent now.
	Next func() (member.Heartbeat, bool)
	// Idle, if set, reports whether a heartbeat every member.IdleEvery is enough at present.
	Idle func() bool
	// Acked is called once for each lane that has acknowledged a heartbeat. Calls come from several goroutines.
	Acked func(Ack)

	Heartbeats, Late prometheus.Counter     // heartbeats acknowledged, and those that found a lane busy
	Errors           *prometheus.CounterVec // by class
}

// Ack says that a lane has a heartbeat.
type Ack struct {
	Lane int
	// Seq is the heartbeat's number, and Offset its place in the lane.
	Seq, Offset int64
	Sent        time.Time
}

// Sender sends the heartbeats of one member.
type Sender struct {
	o     Options
	lanes *Lanes
	soon  chan struct{}
}

// New connects a Beater to Kafka. Close closes it.
func New(o Options) (*Sender, error) {
	lanes, err := NewLanes(o.Kafka, o.Topic, o.Lanes)
	if err != nil {
		return nil, err
	}
	return &Sender{o: o, lanes: lanes, soon: make(chan struct{}, 1)}, nil
}

// Close closes the connections.
func (b *Sender) Close() { b.lanes.Close() }

// Lanes returns how many lanes there are.
func (b *Sender) Lanes() int { return b.o.Lanes }

// Soon asks for a heartbeat at once.
func (b *Sender) Soon() {
	select {
	case b.soon <- struct{}{}:
	default: // asked already
	}
}

// Run sends heartbeats until ctx ends.
func (b *Sender) Run(ctx context.Context) {
	ticks := clock.Ticks(ctx, b.o.Every, b.o.Aligned)
	for {
		if heartbeat, ok := b.o.Next(); ok {
			if b.o.Kafka.Expiring != nil {
				heartbeat.Expiring = b.o.Kafka.Expiring()
			}
			if b.o.Kafka.Down != nil {
				heartbeat.Down = b.o.Kafka.Down()
			}
			b.send(ctx, &heartbeat)
		}
		b.awaitNext(ctx, ticks)
		if ctx.Err() != nil {
			return
		}
	}
}

// awaitNext returns when the next heartbeat is due, or ctx ends. An idle member skips ticks
// instead of sleeping longer, so that it is back at its usual interval as soon as it has work.
func (b *Sender) awaitNext(ctx context.Context, ticks <-chan time.Time) {
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.soon:
			return
		case <-ticks:
		}
		idle := b.o.Idle != nil && b.o.Idle()
		nextTickIsInTime := time.Since(last)+b.o.Every <= member.IdleEvery+tickJitter
		othersSendNow := b.o.Aligned && clock.UntilTick(member.IdleEvery) > member.IdleEvery-b.o.Every
		if !idle || !nextTickIsInTime || othersSendNow {
			return
		}
	}
}

func (b *Sender) send(ctx context.Context, heartbeat *member.Heartbeat) {
	value, err := topic.EncodeHeartbeat(*heartbeat)
	if err != nil {
		b.o.Log.Error("encoding a heartbeat", "error", err)
		return
	}
	seq, sent := heartbeat.Seq, time.Now()
	busy := b.lanes.Send(ctx, []byte(heartbeat.ID), value, heartbeat.At, func(r *kgo.Record, err error) {
		lane := int(r.Partition)
		if err == nil {
			b.o.Heartbeats.Inc()
			b.o.Acked(Ack{Lane: lane, Seq: seq, Offset: r.Offset, Sent: sent})
			return
		}
		b.o.Errors.WithLabelValues(string(kafka.Classify(err))).Inc()
		if ctx.Err() == nil {
			b.o.Log.Warn("Kafka did not acknowledge a heartbeat. If this continues, check the connection to Kafka", "lane", lane, "error", err)
		}
	})
	b.o.Late.Add(float64(busy))
}

// Last sends the member's last heartbeat, so that schedulers know at once that it has
// left. It reports whether Kafka has the heartbeat.
func (b *Sender) Last(heartbeat member.Heartbeat) bool {
	heartbeat.Leaving = true
	value, err := topic.EncodeHeartbeat(heartbeat)
	if err != nil {
		b.o.Log.Error("encoding a heartbeat", "error", err)
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), lastWait)
	defer cancel()
	return b.lanes.SendLast(ctx, []byte(heartbeat.ID), value)
}
