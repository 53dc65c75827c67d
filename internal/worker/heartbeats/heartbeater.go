package heartbeats

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/death"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/output"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// maxPartitions bounds the partitions of a queue that a heartbeat lists.
const maxPartitions = 10_000

// Config is what a Heartbeater uses.
type Config struct {
	Kafka kafka.Options
	// Topic is the name of the members topic.
	Topic string
	// Fixed has the fields that are the same in every heartbeat, such as the host and the labels.
	Fixed member.Heartbeat
	// SlowWhenIdle has fewer heartbeats sent while the worker holds no run.
	SlowWhenIdle bool

	// These are what heartbeats report on, besides the loop's answer.
	Self      *incarnation.Self
	Executors executor.Table
	Queues    map[run.Queue]*status.Queue
	Summary   *status.Summary
	Output    *output.Writer
	Daemons   *status.Daemons

	Acks          *status.Acks
	Inbox         *inbox.Inbox
	LastHeartbeat *death.LastHeartbeat
	Metrics       *metrics.Metrics
	Log           *slog.Logger
}

// Heartbeater puts together a worker's heartbeats, and takes in their acknowledgements. ReportPreviousDeath and
// PrepareLast must be called before Run, and Leave after Run has returned.
type Heartbeater struct {
	cfg    Config
	sender *heartbeat.Sender

	// These say that the latest heartbeat left out the queue's partitions, because no run could be claimed.
	runsStuck, retriesStuck bool
}

// New returns a heartbeater with a Kafka client for each lane of the members topic. It sends nothing yet. After a
// success, the caller must call Close.
func New(cfg Config) (*Heartbeater, error) {
	h := &Heartbeater{cfg: cfg}
	sender, err := heartbeat.New(heartbeat.Options{
		Kafka: cfg.Kafka, Topic: cfg.Topic, Lanes: cfg.Fixed.Lanes, Every: member.WorkerEvery, Log: cfg.Log,
		Next: h.next, Acked: h.acked, Idle: h.idle, Aligned: cfg.SlowWhenIdle,
		Heartbeats: cfg.Metrics.Heartbeats, Late: cfg.Metrics.HeartbeatsLate,
		Errors: cfg.Metrics.Errors.MustCurryWith(prometheus.Labels{"what": metrics.WhatHeartbeat}),
	})
	if err != nil {
		return nil, err
	}
	h.sender = sender
	return h, nil
}

// Run sends heartbeats until ctx ends. It runs on a goroutine of its own.
func (h *Heartbeater) Run(ctx context.Context) { h.sender.Run(ctx) }

// Soon asks for a heartbeat at once. Any goroutine may call it, and it never blocks.
func (h *Heartbeater) Soon() { h.sender.Soon() }

// Close closes the Kafka clients.
func (h *Heartbeater) Close() { h.sender.Close() }

// idle reports whether heartbeats may be sent less often at the moment.
func (h *Heartbeater) idle() bool { return h.cfg.SlowWhenIdle && !h.cfg.Summary.Busy.Load() }

// next returns the heartbeat to send now, or false if the loop has ended. The sender calls it at each interval,
// and when a heartbeat was requested. It waits for the loop's answer, so a worker whose loop is stuck falls
// silent and loses its runs to others.
func (h *Heartbeater) next() (member.Heartbeat, bool) {
	said, answered := h.cfg.Inbox.Heartbeat()
	h.updateMetrics(&said)
	h.cfg.LastHeartbeat.Announce(said.Claims)
	return h.describe(said), answered
}

// acked records that one lane has acknowledged a heartbeat, first in Acks and then by an input for the loop.
// The sender calls it from the produce callback of each lane, so calls can overlap.
func (h *Heartbeater) acked(ack heartbeat.Ack) {
	sent := ack.Sent.Sub(h.cfg.Self.StartedAt)
	h.cfg.Acks.Acked(ack.Lane, sent)
	h.cfg.Inbox.Send(claim.HeartbeatAcked{Lane: ack.Lane, Number: ack.Seq, Offset: ack.Offset, Sent: sent})
}

// describe builds a whole heartbeat. It adds the worker's identity, executors, partitions and problems to what
// the loop has said about runs and slots. It is used for the regular heartbeats and for the last one.
func (h *Heartbeater) describe(said claim.Heartbeat) member.Heartbeat {
	b := h.cfg.Fixed
	b.Incarnation, b.EndedFrom, b.Seq, b.At = h.cfg.Self.Number, h.cfg.Self.EndedFrom, said.Number, time.Now().UTC()
	b.Claims, b.Unlisted, b.Heavy, b.Calls = said.Claims, said.Runs, said.HeavySlots, said.CallSlots
	b.MemoryPressure, b.Drained, b.Stopping = said.UnderPressure, said.Drained, said.Stopping
	b.OutputDenied, b.OverBudget = h.cfg.Output.Denied(), h.cfg.Output.OverBudget()
	b.Daemons = h.cfg.Daemons.PilingUp()
	for _, q := range h.cfg.Queues {
		b.ClaimsDenied = b.ClaimsDenied || q.Denied()
	}
	if h.cfg.Self.Mono() < member.RepeatPreviousFor {
		b.Previous = h.cfg.Self.PreviousAnnouncements
	}
	h.listExecutors(&b)
	if h.cfg.Queues[run.QueueRuns] != nil {
		b.Runs = said.Slots
		b.Runs.Partitions = h.claimable(run.QueueRuns, said.ClaimsRuns, &h.runsStuck)
	}
	if h.cfg.Queues[run.QueueRetries] != nil {
		b.Retries = said.RetrySlots
		b.Retries.Partitions = h.claimable(run.QueueRetries, said.ClaimsRetries, &h.retriesStuck)
	}
	return b
}

// listExecutors adds to a heartbeat the kinds of runs that the worker can take now, and what is wrong with the
// executors of the others. Shards only place a run on a worker that offers its kind.
func (h *Heartbeater) listExecutors(b *member.Heartbeat) {
	kinds := slices.Sorted(maps.Keys(h.cfg.Executors))
	if unhealthy := h.cfg.Summary.Unhealthy.Get(); len(unhealthy) > 0 {
		b.Unhealthy = map[string]string{}
		for _, e := range unhealthy {
			b.Unhealthy[e.Kind] = e.Problem
		}
		kinds = slices.DeleteFunc(kinds, func(kind job.Kind) bool { _, found := unhealthy[kind]; return found })
	}
	b.Offer(kinds)
}

// claimable returns the partitions of q that a heartbeat lists, on which schedulers then place runs for this
// worker. These are the ones that it owns, up to maxPartitions. If the worker is not able to claim, there are
// none, because runs would only wait there. wasStuck remembers that between heartbeats, so that only changes
// are logged.
func (h *Heartbeater) claimable(q run.Queue, able bool, wasStuck *bool) []int32 {
	owned := h.cfg.Queues[q].Owned()
	stuck := !able && len(owned) > 0
	switch {
	case stuck && !*wasStuck:
		h.cfg.Log.Debug("no run can be claimed: heartbeats list no partitions until one can", "queue", q, "partitions", owned)
	case !stuck && *wasStuck:
		h.cfg.Log.Debug("runs can be claimed again", "queue", q, "partitions", owned)
	}
	*wasStuck = stuck
	if stuck {
		return nil
	}
	return owned[:min(len(owned), maxPartitions)]
}

// updateMetrics sets the gauges of free slots and held runs from what the loop has said, before each
// heartbeat. It also sets how old each lane's latest acknowledged heartbeat is, and how many lanes are recent
// enough for a start.
func (h *Heartbeater) updateMetrics(said *claim.Heartbeat) {
	for q, slots := range map[run.Queue]member.Slots{
		run.QueueRuns: said.Slots, run.QueueRetries: said.RetrySlots, claim.QueueHeavy: said.HeavySlots, claim.QueueCalls: said.CallSlots,
	} {
		h.cfg.Metrics.SlotsFree.WithLabelValues(string(q)).Set(float64(slots.Free))
	}
	h.cfg.Metrics.Held.Set(float64(said.Runs))
	h.cfg.Metrics.Ahead.Set(said.Ahead.Seconds())
	usable := 0
	for lane := range h.cfg.Fixed.Lanes {
		age, acknowledged := h.cfg.Acks.LaneAge(lane)
		if acknowledged && age <= claim.HeartbeatFresh {
			usable++
		}
		h.cfg.Metrics.LaneAge.WithLabelValues(strconv.Itoa(lane)).Set(age.Seconds())
	}
	h.cfg.Metrics.LanesUsable.Set(float64(usable))
}

// ReadLane reads a range of one lane from Kafka, and sends the loop LaneRead with what it got, even after an
// error. The loop starts it on a new goroutine for each claim.ReadLane. That happens when the control topic is
// slow, and a start needs proof that the worker's heartbeats had no gap.
func (h *Heartbeater) ReadLane(asked claim.ReadLane) {
	ctx, cancel := context.WithTimeout(context.Background(), claim.HeartbeatFresh)
	defer cancel()
	read := claim.LaneRead{ReadLane: asked}
	err := h.sender.Read(ctx, asked.Lane, asked.From, asked.To, func(r *kgo.Record) {
		read.Records = append(read.Records, claim.LaneRecord{Offset: r.Offset, Member: string(r.Key), At: r.Timestamp})
	})
	if err != nil {
		h.cfg.Metrics.CountError(metrics.WhatHeartbeat, err)
		h.cfg.Log.Debug("reading recent heartbeats failed", "lane", asked.Lane, "error", err)
	}
	h.cfg.Inbox.Send(read)
}

// ReportPreviousDeath sends a last heartbeat on behalf of the previous incarnation, unless that sent its own.
// Shards then need not wait for its silence. It is called once at startup, only if that process is known to be
// dead, and after its commands have been killed or adopted.
func (h *Heartbeater) ReportPreviousDeath() {
	last := h.cfg.Self.Previous
	if last.ID == "" || last.Leaving {
		return
	}
	last.Died, last.Seq, last.Claims = true, math.MaxInt64, run.Claims{Announced: last.Claims.Announced}
	last.At = last.At.Add(member.WorkerEvery) // it may have lived until its next heartbeat
	h.sender.Last(last)                       // if that fails, silence says the same
}

// PrepareLast returns the heartbeat that the keeper is to send if this process dies, with the means to reach
// Kafka. It is called once at startup. The heartbeat has the highest possible number, so that it supersedes
// all others.
func (h *Heartbeater) PrepareLast() *heartbeat.LastHeartbeat {
	last := h.describe(claim.Heartbeat{Number: math.MaxInt64})
	last.Died = true
	return &heartbeat.LastHeartbeat{Kafka: h.cfg.Kafka, Topic: h.cfg.Topic, Heartbeat: last}
}

// Leave sends the heartbeat which says that the worker has shut down, and waits briefly for Kafka. It is
// called after the loop and the regular heartbeats have ended. said lists the runs that could not be reported.
func (h *Heartbeater) Leave(said claim.Heartbeat) { h.sender.Last(h.describe(said)) }
