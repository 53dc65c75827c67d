package heartbeats

import (
	"context"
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
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/output"
	"github.com/belfry-cron/belfry/internal/worker/process"
)

// maxPartitions bounds the partitions of a queue that a heartbeat lists.
const maxPartitions = 10_000

// Heartbeater puts together a worker's heartbeats, and takes in their acknowledgements. Sender's goroutine calls
// it for each heartbeat. The worker calls ReportPreviousDeath and PrepareLast before that goroutine starts, and
// Leave after it has ended.
type Heartbeater struct {
	P *process.Process
	// Fixed has the fields that are the same in every heartbeat, such as the host and the labels.
	Fixed  member.Heartbeat
	Output *output.Writer
	// Sender is set by Connect.
	Sender *heartbeat.Sender

	// These say that the latest heartbeat left out the queue's partitions, because no run could be claimed.
	runsStuck, retriesStuck bool
}

// Connect creates Sender, with a Kafka client for each lane of the members topic. It is called once at
// startup, and sends nothing yet.
func (h *Heartbeater) Connect() (err error) {
	h.Sender, err = heartbeat.New(heartbeat.Options{
		Kafka: h.P.Kafka, Topic: h.P.Names.Members(), Lanes: h.Fixed.Lanes, Every: member.WorkerEvery, Log: h.P.Log, Next: h.next, Acked: h.acked,
		Idle:       func() bool { return h.P.SlowWhenIdle && !h.P.Status.Summary.Busy.Load() },
		Heartbeats: h.P.Metrics.Heartbeats, Late: h.P.Metrics.HeartbeatsLate,
		Errors: h.P.Metrics.Errors.MustCurryWith(prometheus.Labels{"what": metrics.WhatHeartbeat}),
	})
	return err
}

// next returns the heartbeat to send now, or false if the loop has ended. Sender calls it at each interval,
// and when a heartbeat was requested. It waits for the loop's answer, so a worker whose loop is stuck falls
// silent and loses its runs to others.
func (h *Heartbeater) next() (member.Heartbeat, bool) {
	var asked inbox.Heartbeat
	answered := h.P.Inbox.Ask(&asked)
	h.updateMetrics(&asked.Answer)
	h.P.LastHeartbeat.Announce(asked.Answer.Claims)
	return h.describe(asked.Answer), answered
}

// acked records that one lane has acknowledged a heartbeat, first in Acks and then by an input for the loop.
// Sender calls it from the produce callback of each lane, so calls can overlap.
func (h *Heartbeater) acked(ack heartbeat.Ack) {
	sent := ack.Sent.Sub(h.P.Self.StartedAt)
	h.P.Status.Acks.Acked(ack.Lane, sent)
	h.P.Inbox.Send(claim.HeartbeatAcked{Lane: ack.Lane, Number: ack.Seq, Offset: ack.Offset, Sent: sent})
}

// describe builds a whole heartbeat. It adds the worker's identity, executors, partitions and problems to what
// the loop has said about runs and slots. It is used for the regular heartbeats and for the last one.
func (h *Heartbeater) describe(said claim.Heartbeat) member.Heartbeat {
	b := h.Fixed
	b.Incarnation, b.EndedFrom, b.Seq, b.At = h.P.Self.Number, h.P.Self.EndedFrom, said.Number, time.Now().UTC()
	b.Claims, b.Unlisted, b.Heavy, b.Calls = said.Claims, said.Runs, said.HeavySlots, said.CallSlots
	b.MemoryPressure, b.Drained, b.Stopping = said.UnderPressure, said.Drained, said.Stopping
	b.OutputDenied, b.OverBudget = h.Output.Denied.Load(), h.Output.Budgets.Exceeded(h.P.Self.Mono())
	for _, q := range h.P.Status.Queues {
		b.ClaimsDenied = b.ClaimsDenied || q.Denied()
	}
	if h.P.Self.Mono() < member.RepeatPreviousFor {
		b.Previous = h.P.Self.PreviousAnnouncements
	}
	h.listExecutors(&b)
	if h.P.Status.Queues[run.QueueRuns] != nil {
		b.Runs = said.Slots
		b.Runs.Partitions = h.claimable(run.QueueRuns, said.ClaimsRuns, &h.runsStuck)
	}
	if h.P.Status.Queues[run.QueueRetries] != nil {
		b.Retries = said.RetrySlots
		b.Retries.Partitions = h.claimable(run.QueueRetries, said.ClaimsRetries, &h.retriesStuck)
	}
	return b
}

// listExecutors adds to a heartbeat the kinds of runs that the worker can take now, and what is wrong with the
// executors of the others. Shards only place a run on a worker that offers its kind.
func (h *Heartbeater) listExecutors(b *member.Heartbeat) {
	kinds := slices.Sorted(maps.Keys(h.P.Executors))
	if unhealthy := h.P.Status.Summary.Unhealthy.Get(); len(unhealthy) > 0 {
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
	owned := h.P.Status.Queues[q].Owned()
	stuck := !able && len(owned) > 0
	switch {
	case stuck && !*wasStuck:
		h.P.Log.Debug("no run can be claimed: heartbeats list no partitions until one can", "queue", q, "partitions", owned)
	case !stuck && *wasStuck:
		h.P.Log.Debug("runs can be claimed again", "queue", q, "partitions", owned)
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
		h.P.Metrics.SlotsFree.WithLabelValues(string(q)).Set(float64(slots.Free))
	}
	h.P.Metrics.Held.Set(float64(said.Runs))
	h.P.Metrics.Ahead.Set(said.Ahead.Seconds())
	usable := 0
	for lane := range h.Fixed.Lanes {
		age, acknowledged := h.P.Status.Acks.LaneAge(lane)
		if acknowledged && age <= claim.HeartbeatFresh {
			usable++
		}
		h.P.Metrics.LaneAge.WithLabelValues(strconv.Itoa(lane)).Set(age.Seconds())
	}
	h.P.Metrics.LanesUsable.Set(float64(usable))
}

// ReadLane reads a range of one lane from Kafka, and sends the loop LaneRead with what it got, even after an
// error. The loop starts it on a new goroutine for each claim.ReadLane. That happens when the control topic is
// slow, and a start needs proof that the worker's heartbeats had no gap.
func (h *Heartbeater) ReadLane(asked claim.ReadLane) {
	ctx, cancel := context.WithTimeout(context.Background(), claim.HeartbeatFresh)
	defer cancel()
	read := claim.LaneRead{ReadLane: asked}
	err := h.Sender.Read(ctx, asked.Lane, asked.From, asked.To, func(r *kgo.Record) {
		read.Records = append(read.Records, claim.LaneRecord{Offset: r.Offset, Member: string(r.Key), At: r.Timestamp})
	})
	if err != nil {
		h.P.Metrics.CountError(metrics.WhatHeartbeat, err)
		h.P.Log.Debug("reading recent heartbeats failed", "lane", asked.Lane, "error", err)
	}
	h.P.Inbox.Send(read)
}

// ReportPreviousDeath sends a last heartbeat on behalf of the previous incarnation, unless that sent its own.
// Shards then need not wait for its silence. It is called once at startup, only if that process is known to be
// dead, and after its commands have been killed or adopted.
func (h *Heartbeater) ReportPreviousDeath() {
	last := h.P.Self.Previous
	if last.ID == "" || last.Leaving {
		return
	}
	last.Died, last.Seq, last.Claims = true, math.MaxInt64, run.Claims{Announced: last.Claims.Announced}
	last.At = last.At.Add(member.WorkerEvery) // it may have lived until its next heartbeat
	h.Sender.Last(last)                       // if that fails, silence says the same
}

// PrepareLast returns the heartbeat that the keeper is to send if this process dies, with the means to reach
// Kafka. It is called once at startup. The heartbeat has the highest possible number, so that it supersedes
// all others.
func (h *Heartbeater) PrepareLast() *heartbeat.LastHeartbeat {
	last := h.describe(claim.Heartbeat{Number: math.MaxInt64})
	last.Died = true
	return &heartbeat.LastHeartbeat{Kafka: h.P.Kafka, Topic: h.P.Names.Members(), Heartbeat: last}
}

// Leave sends the heartbeat which says that the worker has shut down, and waits briefly for Kafka. It is
// called after the loop and the regular heartbeats have ended. said lists the runs that could not be reported.
func (h *Heartbeater) Leave(said claim.Heartbeat) { h.Sender.Last(h.describe(said)) }
