package scheduler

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

// metrics contains the metrics of a scheduler.
type metrics struct {
	maker *metric.Factory

	heartbeats, heartbeatsLate  prometheus.Counter
	shards, jobs, unfinished    prometheus.Gauge
	laneAge                     *prometheus.GaugeVec
	lag                         *prometheus.GaugeVec
	enqueued, skipped, ended    *prometheus.CounterVec
	retries, lost, deadLetters  prometheus.Counter
	notices, timers             *prometheus.CounterVec
	noticesLost                 prometheus.Counter
	recalls, placedAnew         prometheus.Counter
	lateReports                 *prometheus.CounterVec
	staged                      prometheus.Histogram
	transactions                prometheus.Histogram
	transactionRecords          prometheus.Histogram
	committed                   prometheus.Gauge
	takeOvers                   prometheus.Histogram
	givenUp, errors, unreadable *prometheus.CounterVec
	clockJumps                  prometheus.Counter
	skew                        prometheus.Gauge
	setAside                    *prometheus.CounterVec
	members                     prometheus.Gauge
	membersDropped, replaced    prometheus.Counter
	clusters                    clusters
}

const (
	// maxClusters is the maximum number of clusters in labels. All later ones
	// share run.LabelOther.
	maxClusters = 100
	// maxShards is the number of shards that docs/reference/metrics.md assumes.
	maxShards = 64
)

// The subjects of errors outside transactions.
const (
	whatSnapshot   = "survey"
	whatHeartbeat  = "beat"
	whatJobsEnd    = "jobs_end"
	whatFreeSlots  = "free_slots"
	whatReplaced   = "replaced"
	whatOpenClaims = "open_claims"
	whatTimers     = "timers"
	whatDeadLetter = "dead_letter"
)

// classIncomplete is the class of an incomplete answer.
const classIncomplete = "incomplete"

// The topics of unreadable records.
const (
	ofMembers  = "members"
	ofState    = "state"
	ofJobs     = "jobs"
	ofCommands = "commands"
	ofEvents   = "events"
)

// clusters contains the clusters that have a label of their own.
type clusters struct {
	mu   sync.Mutex
	seen map[string]bool
	// first is called for each new cluster before it is used as a label.
	first func(name string)
}

// label returns the label of a cluster.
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

// Metrics describes the metrics of a scheduler.
func Metrics() []metric.Desc {
	s := &scheduler{metrics: newMetrics(prometheus.NewRegistry())}
	s.registerGaugeFuncs()
	return s.metrics.maker.Descs()
}

func newMetrics(reg prometheus.Registerer) *metrics {
	k := metric.NewFactory(reg)
	m := &metrics{
		maker:    k,
		clusters: clusters{seen: map[string]bool{}},

		heartbeats:     k.Counter(metric.Traffic, "belfry_scheduler_beats_total", "Heartbeats acknowledged."),
		heartbeatsLate: k.Counter(metric.Errors, "belfry_scheduler_beats_late_total", "Heartbeats that were delayed or dropped on a heartbeat partition (lane) because Kafka had not acknowledged the previous one."),
		laneAge: k.Gauges(metric.Saturation, "belfry_scheduler_lane_seconds",
			"Age of the scheduler's latest heartbeat as read back from a heartbeat partition (lane). While a lane is stalled, no worker is declared lost.",
			metric.AtMost("lane", member.LanesMost)),
		shards:     k.Gauge(metric.Traffic, "belfry_scheduler_shards", "Shards owned and loaded."),
		jobs:       k.Gauge(metric.Traffic, "belfry_scheduler_jobs", "Jobs in the owned shards."),
		unfinished: k.Gauge(metric.Saturation, "belfry_scheduler_unfinished_runs", "Unfinished runs in the owned shards."),
		lag: k.Gauges(metric.Saturation, "belfry_scheduler_events_lag_records",
			"Records in the events topic that the shard has not processed yet.", metric.AtMost("shard", maxShards)),
		committed: k.Gauge(metric.Errors, "belfry_scheduler_last_commit_timestamp_seconds",
			"When the latest transaction of any owned shard was committed. An idle shard commits once an hour."),
		skew: k.Gauge(metric.Errors, "belfry_scheduler_clock_offset_seconds",
			"Largest difference between the clock of a member and that of this host. It is positive if the member's clock is behind."),
		clockJumps: k.Counter(metric.Errors, "belfry_scheduler_clock_jumps_total", "Jumps of this host's clock by more than two seconds."),
		members:    k.Gauge(metric.Saturation, "belfry_scheduler_members", "Known schedulers and workers, including those that died within the last hour."),
		membersDropped: k.Counter(metric.Errors, "belfry_scheduler_members_dropped_total",
			"Schedulers and workers that were dropped from the member list early because it was full."),
		replaced: k.Counter(metric.Errors, "belfry_scheduler_replaced_total", "Workers replaced by another process of the same name before they shut down. Each is counted by two schedulers."),
	}
	k.Gauge(metric.Fact, "belfry_scheduler_standby_shards", "Always 0: a scheduler loads only the shards that it owns. The metric is kept for queries that name it.")
	m.countRuns(k)
	m.countTransactions(k)
	m.clusters.first = m.zero
	return m
}

// countRuns creates the metrics about runs.
func (m *metrics) countRuns(k *metric.Factory) {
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
	m.noticesLost = k.Counter(metric.Errors, "belfry_scheduler_notices_lost_total", "Notices that were not written because their topic does not exist.")
	m.recalls = k.Counter(metric.Traffic, "belfry_scheduler_recalls_total", "Runs that were sent to a worker ahead of time and then taken back.")
	m.placedAnew = k.Counter(metric.Errors, "belfry_scheduler_placed_anew_total", "Runs enqueued again for the same attempt.")
	m.lateReports = k.Counters(metric.Errors, "belfry_scheduler_late_reports_total",
		"Reports about runs that another worker had received. After a start that is neither returned nor dropped, the run may have run twice.",
		metric.OneOf("report", lateReports()...))
	m.staged = k.Histogram(metric.Latency, "belfry_scheduler_staged_ahead_seconds",
		"Time between dispatching a run and its planned start. Late runs are in the first bucket.",
		[]float64{0, 0.5, 1, 2, 3, 4, 5, 7.5, 10, 20, 30, 60})
	m.setAside = k.Counters(metric.Errors, "belfry_scheduler_set_aside_total",
		"Jobs and clusters that were stopped because Kafka refuses their records.",
		metric.OneOf("reason", run.ReasonOversized, run.ReasonNotAuthorized, run.ReasonUnreadableState))
}

// countTransactions creates the metrics about Kafka.
func (m *metrics) countTransactions(k *metric.Factory) {
	seconds := prometheus.ExponentialBuckets(0.005, 2, 14)
	m.transactions = k.Histogram(metric.Latency, "belfry_scheduler_transaction_seconds", "Duration of transactions.", seconds)
	m.transactionRecords = k.Histogram(metric.Traffic, "belfry_scheduler_transaction_records", "Records in a transaction.",
		prometheus.ExponentialBuckets(1, 4, 8))
	m.takeOvers = k.Histogram(metric.Latency, "belfry_scheduler_take_over_seconds",
		"Time that the scheduler took to take over and load a shard.", seconds)
	m.givenUp = k.Counters(metric.Errors, "belfry_scheduler_given_up_total", "Shards released after an error.",
		metric.OneOf("class", kafka.Classes()...))
	m.errors = k.Counters(metric.Errors, "belfry_scheduler_errors_total", "Errors outside transactions.",
		metric.OneOf("what", whatSnapshot, whatHeartbeat, whatJobsEnd, whatFreeSlots, whatReplaced, whatOpenClaims, whatDeadLetter, whatTimers),
		metric.OneOf("class", append(kafka.Classes(), classIncomplete)...))
	m.unreadable = k.Counters(metric.Errors, "belfry_scheduler_unreadable_total", "Records that could not be read.",
		metric.OneOf("topic", ofMembers, ofState, ofJobs, ofCommands, ofEvents))
}

// zero lets the counters of a cluster start at zero.
func (m *metrics) zero(cluster string) {
	here := metric.OneOf("cluster", cluster)
	metric.Zero(m.enqueued, here, metric.OneOf("trigger", known(run.TriggerLabels())...))
	metric.Zero(m.ended, here, metric.OneOf("state", known(run.EndLabels())...))
}

// known removes run.LabelOther, because most clusters never have such a series.
func known[T ~string](labels []T) []T {
	return slices.DeleteFunc(labels, func(l T) bool { return l == run.LabelOther })
}
