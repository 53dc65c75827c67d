package membership

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// heartbeater makes this scheduler's heartbeats from the published status. It belongs to the goroutine of its sender, except for sent.
// It shares no lock with a commit, so a shard that waits for Kafka does not make the scheduler look dead.
type heartbeater struct {
	p      *process.Process
	sender *heartbeat.Sender
	seq    int64
	sent   sentHeartbeats
}

// newHeartbeater connects a sender for that many lanes. Run calls it once, and starts the sender when the incarnation is known.
func newHeartbeater(p *process.Process, lanes int) (h *heartbeater, err error) {
	h = &heartbeater{p: p}
	h.sender, err = heartbeat.New(heartbeat.Options{
		Kafka: p.Kafka, Topic: p.Names.Members(), Lanes: lanes, Every: member.SchedulerEvery, Log: p.Log,
		Next: h.next, Idle: p.Status.IdleAndAlone, Aligned: p.Options.InProcess != nil,
		Acked:      func(ack heartbeat.Ack) { p.Status.LastHeartbeat.Set(ack.Sent) },
		Heartbeats: p.Metrics.Heartbeats, Late: p.Metrics.HeartbeatsLate,
		Errors: p.Metrics.Errors.MustCurryWith(prometheus.Labels{"what": metrics.WhatHeartbeat}),
	})
	return h, err
}

// next numbers and returns the next heartbeat, and notes when it is sent. The sender calls it every half second. While this host's clock
// is outvoted, the heartbeat says that the scheduler is leaving, so that the others take its shards over.
func (h *heartbeater) next() (_ member.Heartbeat, send bool) {
	h.seq++
	h.sent.note(h.seq, h.p.Clock.Elapsed())
	b := h.heartbeat(h.seq)
	b.Outvoted = h.p.Status.ClockOffset.Get() != 0
	b.Leaving = b.Outvoted
	return b, true
}

// heartbeat returns a heartbeat that describes this scheduler, its clock and its shards as they are now. It is called for each regular
// heartbeat, and for the last one when the process stops.
func (h *heartbeater) heartbeat(seq int64) member.Heartbeat {
	p, now := h.p, time.Now()
	b := member.Heartbeat{
		ID: p.Name, Role: member.RoleScheduler, Incarnation: p.Incarnation, Seq: seq,
		At: now.UTC(), Host: p.Options.Host, Version: p.Options.Version, Zones: p.Options.Zones, Reads: job.NewestVersion,
		StartedAt: p.Clock.Born.UTC().Round(0), Lanes: h.sender.Lanes(), Shards: p.Status.Loaded.Get(), LateStarts: p.Status.LateStarts.Listed(now),
	}
	if p.Options.JobFiles != nil {
		b.JobFiles = p.Options.JobFiles()
	}
	p.Clock.Describe(&b)
	describeShards(&b, p.Status.Shards.Get())
	return b
}

// describeShards adds the problems and the drained workers of the owned shards to each heartbeat. `belfry status` and the
// workers learn of them from there, without reading the states of all jobs.
func describeShards(b *member.Heartbeat, shards []*status.Shard) {
	var closed []string
	for _, of := range shards {
		closed = append(closed, of.Closed.Get()...)
		b.Drains = append(b.Drains, of.Drains.Get()...)
		b.NoTimerTopics = b.NoTimerTopics || of.NoTimerTopics.Load()
		b.TimersWait = b.TimersWait || of.TimersWait()
		if slices.Contains(b.Shards, of.Number) { // `belfry clock accept` only writes to those
			b.ClockWait.Add(of.ClockWait.Get())
		}
		if loss := of.Loss.Get(); b.At.Sub(loss.At) < member.LossShownFor {
			b.Loss.Add(loss)
		}
	}
	b.Drains = member.SortDrains(b.Drains)
	b.Drains = b.Drains[:min(len(b.Drains), member.MaxDrains)]
	slices.Sort(closed)
	closed = slices.Compact(closed)
	for _, cluster := range closed[:min(len(closed), topic.MaxListed)] {
		b.Closed = append(b.Closed, member.Closed{Cluster: cluster, Reason: run.ReasonNotAuthorized})
	}
	b.ClosedMore = len(closed) - len(b.Closed)
}

// sentMost is the number of heartbeats in a minute.
const sentMost = 120

// sentHeartbeats remembers when the heartbeats of the last minute were sent, by the monotonic clock. The heartbeater
// writes it. The watcher reads it when one of them comes back, and so learns how far it has read that lane.
type sentHeartbeats [sentMost]readiness.Latest[sentHeartbeat]

type sentHeartbeat struct {
	seq int64
	at  time.Duration
}

// note remembers when the heartbeat with this number is sent. The heartbeater calls it just before it sends each one.
func (s *sentHeartbeats) note(seq int64, at time.Duration) {
	s[seq%sentMost].Set(sentHeartbeat{seq, at})
}

// when returns when the heartbeat with this number was sent, or 0 if that was too long ago. The watcher calls it for each own heartbeat that it reads back.
func (s *sentHeartbeats) when(seq int64) time.Duration {
	if sent := s[seq%sentMost].Get(); sent.seq == seq {
		return sent.at
	}
	return 0
}
