package metrics

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// Metrics contains the metrics of one scheduler. Any goroutine may update them. The help texts in New say what they mean.
type Metrics struct {
	// Package membership updates these.
	Heartbeats, HeartbeatsLate, ClockJumps, MembersDropped, Replaced prometheus.Counter
	Shards, Members, Skew                                            prometheus.Gauge
	LaneAge                                                          *prometheus.GaugeVec

	// The owners of shards update these.
	Committed                                   prometheus.Gauge
	Lag                                         *prometheus.GaugeVec
	Transactions, TransactionRecords, TakeOvers prometheus.Histogram
	GivenUp, SetAside                           *prometheus.CounterVec
	NoticesLost                                 prometheus.Counter

	// Both packages update these.
	Errors, Unreadable *prometheus.CounterVec

	// CountEffects updates these.
	enqueued, skipped, ended, notices, timers, lateReports *prometheus.CounterVec
	retries, lost, deadLetters, recalls, placedAnew        prometheus.Counter
	staged                                                 prometheus.Histogram

	clusters clusters
	factory  *metric.Factory
}

const (
	// maxClusters is the maximum number of clusters in labels. All later ones
	// share run.LabelOther.
	maxClusters = 100
	// maxShards is the number of shards that docs/reference/metrics.md assumes.
	maxShards = 64
)

// These are the values of the label `what` of Errors. They say what failed outside a transaction.
const (
	WhatSnapshot   = "survey"
	WhatHeartbeat  = "beat"
	WhatJobsEnd    = "jobs_end"
	WhatFreeSlots  = "free_slots"
	WhatReplaced   = "replaced"
	WhatOpenClaims = "open_claims"
	WhatTimers     = "timers"
	WhatDeadLetter = "dead_letter"
)

// ClassIncomplete is the class of error for an answer of Kafka that lacks a partition.
const ClassIncomplete = "incomplete"

// These are values of the label `topic` of Unreadable. The consumer of a shard derives the others from its topics' names.
const (
	OfMembers = "members"
	OfState   = "state"
)

// clusters limits the values of the label `cluster`. Job files can name any number of clusters, and each
// name would cost Prometheus several series. The owners of shards and the scrapes both add names.
type clusters struct {
	mu   sync.Mutex
	seen map[string]bool
	// first is called for each new cluster before it is used as a label.
	first func(name string)
}

// label returns the value of the label `cluster` for a cluster. That is its name for the first maxClusters that
// are asked for, and run.LabelOther for all later ones. Each metric with this label must get its value here.
func (c *clusters) label(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen[name] {
		return name
	}
	if len(c.seen) >= maxClusters {
		return run.LabelOther
	}
	c.seen[name] = true
	if c.first != nil {
		c.first(name)
	}
	return name
}

// New creates and registers all metrics except the gauges of RegisterGauges. It is called once, when the process is set up.
func New(reg prometheus.Registerer) *Metrics {
	k := metric.NewFactory(reg)
	m := &Metrics{
		factory:  k,
		clusters: clusters{seen: map[string]bool{}},

		Heartbeats:     k.Counter(metric.Traffic, "belfry_scheduler_beats_total", "Heartbeats acknowledged."),
		HeartbeatsLate: k.Counter(metric.Errors, "belfry_scheduler_beats_late_total", "Heartbeats that were delayed or dropped on a heartbeat partition (lane) because Kafka had not acknowledged the previous one."),
		LaneAge: k.Gauges(metric.Saturation, "belfry_scheduler_lane_seconds",
			"Age of the scheduler's latest heartbeat as read back from a heartbeat partition (lane). While a lane is stalled, no worker is declared lost.",
			metric.AtMost("lane", member.LanesMost)),
		Shards: k.Gauge(metric.Traffic, "belfry_scheduler_shards", "Shards owned and loaded."),
		Lag: k.Gauges(metric.Saturation, "belfry_scheduler_events_lag_records",
			"Records in the events topic that the shard has not processed yet.", metric.AtMost("shard", maxShards)),
		Committed: k.Gauge(metric.Errors, "belfry_scheduler_last_commit_timestamp_seconds",
			"When the latest transaction of any owned shard was committed. An idle shard commits once an hour."),
		Skew: k.Gauge(metric.Errors, "belfry_scheduler_clock_offset_seconds",
			"Largest difference between the clock of a member and that of this host. It is positive if the member's clock is behind."),
		ClockJumps: k.Counter(metric.Errors, "belfry_scheduler_clock_jumps_total", "Jumps of this host's clock by more than two seconds."),
		Members:    k.Gauge(metric.Saturation, "belfry_scheduler_members", "Known schedulers and workers, including those that died within the last hour."),
		MembersDropped: k.Counter(metric.Errors, "belfry_scheduler_members_dropped_total",
			"Schedulers and workers that were dropped from the member list early because it was full."),
		Replaced: k.Counter(metric.Errors, "belfry_scheduler_replaced_total", "Workers replaced by another process of the same name before they shut down. Each is counted by two schedulers."),
	}
	k.Gauge(metric.Fact, "belfry_scheduler_standby_shards", "Always 0: a scheduler loads only the shards that it owns. The metric is kept for queries that name it.")
	m.createRunMetrics(k)
	m.createKafkaMetrics(k)
	m.clusters.first = m.zero
	return m
}

// createRunMetrics is the part of New that creates the metrics about runs, notices and timers.
func (m *Metrics) createRunMetrics(k *metric.Factory) {
	cluster := metric.AtMost("cluster", maxClusters+1)
	m.enqueued = k.Counters(metric.Traffic, "belfry_scheduler_enqueued_total", "Attempts enqueued.",
		cluster, metric.OneOf("trigger", run.TriggerLabels()...))
	m.skipped = k.Counters(metric.Errors, "belfry_scheduler_skipped_total", "Due times that did not run.",
		metric.OneOf("reason", run.ReasonLabels()...))
	m.ended = k.Counters(metric.Traffic, "belfry_scheduler_ended_total", "Runs that reached their final state.",
		cluster, metric.OneOf("state", run.EndLabels()...))
	m.retries = k.Counter(metric.Errors, "belfry_scheduler_retries_total", "Failed attempts that are retried.")
	m.lost = k.Counter(metric.Errors, "belfry_scheduler_lost_total", "Runs taken from workers that are gone.")
	m.deadLetters = k.Counter(metric.Errors, "belfry_scheduler_dead_letters_total",
		"Runs that failed for good, and records that could not be read.")
	m.notices = k.Counters(metric.Traffic, "belfry_scheduler_notices_total", "Notices written.", metric.OneOf("when", job.Whens()...))
	m.timers = k.Counters(metric.Traffic, "belfry_scheduler_timers_total", "Timer requests handled, and timers fired.", metric.OneOf("result", timer.Results()...))
	m.NoticesLost = k.Counter(metric.Errors, "belfry_scheduler_notices_lost_total", "Notices that were not written because their topic does not exist.")
	m.recalls = k.Counter(metric.Traffic, "belfry_scheduler_recalls_total", "Runs that were sent to a worker ahead of time and then taken back.")
	m.placedAnew = k.Counter(metric.Errors, "belfry_scheduler_placed_anew_total", "Runs enqueued again for the same attempt.")
	m.lateReports = k.Counters(metric.Errors, "belfry_scheduler_late_reports_total",
		"Reports about runs that another worker had received. After a start that is neither returned nor dropped, the run may have run twice.",
		metric.OneOf("report", lateReports()...))
	m.staged = k.Histogram(metric.Latency, "belfry_scheduler_staged_ahead_seconds",
		"Time between dispatching a run and its planned start. Late runs are in the first bucket.",
		[]float64{0, 0.5, 1, 2, 3, 4, 5, 7.5, 10, 20, 30, 60})
	m.SetAside = k.Counters(metric.Errors, "belfry_scheduler_set_aside_total",
		"Jobs and clusters that were stopped because Kafka refuses their records.",
		metric.OneOf("reason", run.ReasonOversized, run.ReasonNotAuthorized, run.ReasonUnreadableState))
}

// createKafkaMetrics is the part of New that creates the metrics about transactions, take-overs and errors.
func (m *Metrics) createKafkaMetrics(k *metric.Factory) {
	seconds := prometheus.ExponentialBuckets(0.005, 2, 14)
	m.Transactions = k.Histogram(metric.Latency, "belfry_scheduler_transaction_seconds", "Duration of transactions.", seconds)
	m.TransactionRecords = k.Histogram(metric.Traffic, "belfry_scheduler_transaction_records", "Records in a transaction.",
		prometheus.ExponentialBuckets(1, 4, 8))
	m.TakeOvers = k.Histogram(metric.Latency, "belfry_scheduler_take_over_seconds",
		"Time that the scheduler took to take over and load a shard.", seconds)
	m.GivenUp = k.Counters(metric.Errors, "belfry_scheduler_given_up_total", "Shards released after an error.",
		metric.OneOf("class", kafka.Classes()...))
	m.Errors = k.Counters(metric.Errors, "belfry_scheduler_errors_total", "Errors outside transactions.",
		metric.OneOf("what", WhatSnapshot, WhatHeartbeat, WhatJobsEnd, WhatFreeSlots, WhatReplaced, WhatOpenClaims, WhatDeadLetter, WhatTimers),
		metric.OneOf("class", append(kafka.Classes(), ClassIncomplete)...))
	m.Unreadable = k.Counters(metric.Errors, "belfry_scheduler_unreadable_total", "Records that could not be read.",
		metric.OneOf("topic", OfMembers, OfState, "jobs", "commands", "events"))
}

// zero creates the counters of a cluster with the value 0, when its name is first used as a label. Prometheus
// would otherwise see no increase for the first failed run, because the series would begin at 1.
func (m *Metrics) zero(cluster string) {
	here := metric.OneOf("cluster", cluster)
	metric.Zero(m.enqueued, here, metric.OneOf("trigger", known(run.TriggerLabels())...))
	metric.Zero(m.ended, here, metric.OneOf("state", known(run.EndLabels())...))
}

// known returns the labels without run.LabelOther. zero leaves that series out, because most clusters never have it.
func known[T ~string](labels []T) []T {
	return slices.DeleteFunc(labels, func(l T) bool { return l == run.LabelOther })
}

// Descs describes all metrics that were created so far, for the catalogue of metrics.
func (m *Metrics) Descs() []metric.Desc { return m.factory.Descs() }

// CountError counts an error of Kafka outside a transaction, under the class of err. The goroutine that got the
// error calls it before it tries again or gives up. what is one of the constants that begin with What.
func (m *Metrics) CountError(what string, err error) {
	m.Errors.WithLabelValues(what, string(kafka.Classify(err))).Inc()
}
