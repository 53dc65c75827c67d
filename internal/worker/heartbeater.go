package worker

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// newHeartbeater returns the beater of this worker.
func (w *worker) newHeartbeater(lanes int) (*heartbeat.Sender, error) {
	return heartbeat.New(heartbeat.Options{
		Kafka: w.o.Kafka, Topic: w.o.Names.Members(), Lanes: lanes, Every: member.WorkerEvery, Log: w.o.Log,
		Next: w.nextHeartbeat,
		Idle: func() bool { return w.o.SlowWhenIdle && !w.busy.Load() },
		Acked: func(ack heartbeat.Ack) {
			sent := ack.Sent.Sub(w.startedAt)
			w.noteSilence()
			w.acks.acked(ack.Lane, ack.Seq, sent)
			w.send(claim.HeartbeatAcked{Lane: ack.Lane, Number: ack.Seq, Offset: ack.Offset, Sent: sent})
		},
		Heartbeats: w.metrics.heartbeats, Late: w.metrics.heartbeatsLate,
		Errors: w.metrics.errors.MustCurryWith(prometheus.Labels{"what": whatHeartbeat}),
	})
}

// readLane reads the heartbeats for which the state has asked, and tells the loop.
func (w *worker) readLane(asked claim.ReadLane) {
	ctx, cancel := context.WithTimeout(context.Background(), claim.HeartbeatFresh)
	defer cancel()
	read := claim.LaneRead{ReadLane: asked}
	err := w.heartbeater.Read(ctx, asked.Lane, asked.From, asked.To, func(r *kgo.Record) {
		read.Records = append(read.Records, claim.LaneRecord{Offset: r.Offset, Member: string(r.Key), At: r.Timestamp})
	})
	if err != nil {
		w.metrics.errors.WithLabelValues(whatHeartbeat, string(kafka.Classify(err))).Inc()
		w.o.Log.Debug("reading recent heartbeats failed", "lane", asked.Lane, "error", err)
	}
	w.send(read)
}

// nextHeartbeat returns the next heartbeat, and false if the loop has ended.
func (w *worker) nextHeartbeat() (member.Heartbeat, bool) {
	var said claim.Heartbeat
	ok := w.inLoop(func() {
		w.checkHealth()
		said = w.state.Heartbeat(w.now())
		w.heartbeatSeq.Store(said.Number)
		w.busy.Store(said.Runs > 0)
		w.updateOverdue()
	})
	for q, slots := range map[run.Queue]member.Slots{
		run.QueueRuns: said.Slots, run.QueueRetries: said.RetrySlots, claim.QueueHeavy: said.HeavySlots, claim.QueueCalls: said.CallSlots,
	} {
		w.metrics.slotsFree.WithLabelValues(string(q)).Set(float64(slots.Free))
	}
	w.metrics.held.Set(float64(said.Runs))
	w.metrics.ahead.Set(said.Ahead.Seconds())
	w.updateLaneMetrics()
	w.lastHeartbeat.announce(said.Claims)
	return w.describe(said), ok
}

func (w *worker) describe(said claim.Heartbeat) member.Heartbeat {
	b := member.Heartbeat{
		ID: w.o.Name, Role: member.RoleWorker, Incarnation: w.incarnation, Seq: said.Number,
		At: time.Now().UTC(), Host: w.o.Host, Version: w.o.Version, Zones: w.o.Zones, StartedAt: w.startedAt.UTC().Round(0),
		Lanes: w.heartbeater.Lanes(), Cluster: w.o.Cluster, Claims: said.Claims, Unlisted: said.Runs, Reads: job.NewestVersion,
		Labels: w.o.Labels, Temporary: w.o.Temporary, CallExecutors: w.callKinds, ClaimsDenied: w.claimsDenied(), OutputDenied: w.outputDenied.Load(),
		Heavy: said.HeavySlots, Calls: said.CallSlots, MemoryPressure: said.UnderPressure, Drained: said.Drained, Stopping: said.Stopping,
		ChecksStarts: true, EndedFrom: w.endedFrom, OverBudget: w.budgets.exceeded(w.mono()),
	}
	if w.mono() < member.RepeatPreviousFor {
		b.Previous = w.previousAnnouncements
	}
	w.offer(&b)
	if c := w.claimers[run.QueueRuns]; c != nil {
		b.Runs = said.Slots
		b.Runs.Partitions = c.claimable(said.ClaimsRuns)
	}
	if c := w.claimers[run.QueueRetries]; c != nil {
		b.Retries = said.RetrySlots
		b.Retries.Partitions = c.claimable(said.ClaimsRetries)
	}
	return b
}

// heartbeatAcks holds which heartbeats were acknowledged, for checks that do not wait for the loop.
type heartbeatAcks struct {
	mu sync.Mutex
	of claim.HeartbeatAcks
}

func (c *heartbeatAcks) acked(lane int, number int64, sent time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of.Acked(lane, number, sent)
}

// since returns when the latest heartbeat was sent that some lane has acknowledged, 0 if none
// has.
func (c *heartbeatAcks) since() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since, _ := c.of.Since()
	return since
}

func (c *heartbeatAcks) ages(now time.Duration) []time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of.Ages(now)
}

// updateLaneMetrics updates the metrics of the lanes: how many have acknowledged a heartbeat
// recently enough for a start, and how long ago each did.
func (w *worker) updateLaneMetrics() {
	usable := 0
	for lane, age := range w.acks.ages(w.mono()) {
		if age >= 0 && age <= claim.HeartbeatFresh {
			usable++
		}
		if age < 0 {
			age = w.mono()
		}
		w.metrics.laneAge.WithLabelValues(strconv.Itoa(lane)).Set(age.Seconds())
	}
	w.metrics.lanesUsable.Set(float64(usable))
}
