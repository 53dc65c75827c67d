package worker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// metrics are a worker's Prometheus metrics.
type metrics struct {
	maker *metric.Factory

	claims, starts, outcomes           *prometheus.CounterVec
	returns, drops, errors             *prometheus.CounterVec
	unreadable                         *prometheus.CounterVec
	claimsAborted, refused, asked      prometheus.Counter
	linesDropped                       prometheus.Counter
	neverFit                           prometheus.Counter
	heartbeats, heartbeatsLate         prometheus.Counter
	lanesUsable                        prometheus.Gauge
	laneAge, healthy                   *prometheus.GaugeVec
	deadLetters, outputCut             prometheus.Counter
	slots, slotsFree, partitions       *prometheus.GaugeVec
	held, ahead, claimed               prometheus.Gauge
	lateness, runSeconds, claimSeconds prometheus.Histogram
	claimedAhead                       prometheus.Histogram
}

// The values of the label "what" of belfry_worker_errors_total.
const (
	whatHeartbeat  = "beat"
	whatControl    = "control"
	whatDeadLetter = "dead_letter"
	whatReport     = "report"
	whatClaim      = "claim"
	whatPoll       = "poll"
	whatOutput     = "output"
)

// maxExecutors bounds the executors of a worker.
const maxExecutors = 6

// ofControl is the label of control records that cannot be read.
const ofControl = "control"

// lateExemplar is the lateness in seconds from which a start leaves the run's ID as an
// exemplar, which tells the run behind a bar of the histogram.
const lateExemplar = 1

// Metrics describes a worker's metrics.
func Metrics() []metric.Desc {
	w := &worker{metrics: newMetrics(prometheus.NewRegistry())}
	w.expose()
	return w.metrics.maker.Descs()
}

func newMetrics(reg prometheus.Registerer) *metrics {
	k := metric.NewFactory(reg)
	queue := metric.OneOf("queue", run.QueueRuns, run.QueueRetries)
	slots := metric.OneOf("queue", run.QueueRuns, run.QueueRetries, claim.QueueHeavy, claim.QueueCalls)
	m := &metrics{
		maker: k,

		claims: k.Counters(metric.Traffic, "belfry_worker_claims_total", "Runs claimed.", queue),
		starts: k.Counters(metric.Traffic, "belfry_worker_starts_total", "Commands started.",
			metric.OneOf("trigger", run.TriggerLabels()...)),
		outcomes: k.Counters(metric.Traffic, "belfry_worker_outcomes_total", "Attempts ended.",
			metric.OneOf("state", run.EndLabels()...)),
		returns: k.Counters(metric.Errors, "belfry_worker_returns_total", "Runs returned without starting.",
			metric.OneOf("reason", run.ReasonNoSlot, run.ReasonDraining, run.ReasonOutOfTouch, run.ReasonNameTaken,
				run.ReasonUnconfirmed, run.ReasonNoIsolation, run.ReasonNoLabel, run.ReasonNoRoom, run.ReasonUnhealthy, run.LabelOther)),
		drops: k.Counters(metric.Errors, "belfry_worker_drops_total", "Runs not started because they were recalled, too late or refused.",
			metric.OneOf("reason", run.ReasonLabels()...)),
		errors: k.Counters(metric.Errors, "belfry_worker_errors_total", "Errors of Kafka clients.",
			metric.OneOf("what", whatHeartbeat, whatControl, whatDeadLetter, whatReport, whatClaim, whatPoll, whatOutput),
			metric.OneOf("class", kafka.Classes()...)),
		unreadable: k.Counters(metric.Errors, "belfry_worker_unreadable_total",
			"Records that could not be read and are skipped.", metric.OneOf("topic", ofControl)),
		claimsAborted: k.Counter(metric.Errors, "belfry_worker_claims_aborted_total", "Claim transactions that were aborted or whose outcome is unknown."),
		refused:       k.Counter(metric.Errors, "belfry_worker_refused_total", "Starts refused by the last check before the command."),
		asked:         k.Counter(metric.Errors, "belfry_worker_confirms_total", "Runs that were queued so long ago that a scheduler had to confirm them before they started."),
		neverFit: k.Counter(metric.Errors, "belfry_worker_never_fit_total",
			"Runs that failed because they need more memory or CPUs than any worker that they were offered to has."),
		heartbeats:     k.Counter(metric.Traffic, "belfry_worker_beats_total", "Heartbeats acknowledged."),
		heartbeatsLate: k.Counter(metric.Errors, "belfry_worker_beats_late_total", "Heartbeats that were delayed or dropped on a heartbeat partition (lane) because Kafka had not acknowledged the previous one."),
		deadLetters:    k.Counter(metric.Errors, "belfry_worker_dead_letters_total", "Queue records that could not be read."),
		outputCut:      k.Counter(metric.Errors, "belfry_worker_output_cut_bytes_total", "Output that was dropped because Kafka was too slow."),
		linesDropped:   k.Counter(metric.Errors, "belfry_worker_log_lines_dropped_total", "Lines of output that --log-output dropped because stdout was read too slowly."),
		lanesUsable: k.Gauge(metric.Saturation, "belfry_worker_lanes_usable",
			"Heartbeat partitions (lanes) with an acknowledged heartbeat that is recent enough to start runs. One lane is enough."),
		laneAge: k.Gauges(metric.Saturation, "belfry_worker_lane_seconds",
			"Age of the latest acknowledged heartbeat on a heartbeat partition (lane).", metric.AtMost("lane", member.LanesMost)),
		healthy: k.Gauges(metric.Errors, "belfry_worker_executor_healthy",
			"1 if an executor takes runs, else 0.", metric.AtMost("executor", maxExecutors)),
		slots:      k.Gauges(metric.Saturation, "belfry_worker_slots", "Commands that can run at the same time.", slots),
		slotsFree:  k.Gauges(metric.Saturation, "belfry_worker_slots_free", "Free slots according to the latest heartbeat.", slots),
		partitions: k.Gauges(metric.Saturation, "belfry_worker_partitions", "Partitions owned.", queue),
		held:       k.Gauge(metric.Saturation, "belfry_worker_held_runs", "Runs that the worker holds according to the latest heartbeat."),
		ahead: k.Gauge(metric.Saturation, "belfry_worker_ahead_seconds",
			"Time until the last of the held runs is due, according to the latest heartbeat."),
		claimedAhead: k.Histogram(metric.Saturation, "belfry_worker_claimed_ahead_seconds",
			"Time between the claim of a run and its planned start, or 0 if it is late.",
			[]float64{0, 1, 5, 10, 15, 20, 25, 30, 60}),
		claimed: k.Gauge(metric.Errors, "belfry_worker_last_claim_timestamp_seconds",
			"When the latest claim was committed, or 0. Without runs, there are no claims."),
		lateness: k.Histogram(metric.Latency, "belfry_worker_lateness_seconds", "Time between the planned start of a run and the start of its command.",
			[]float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300}),
		runSeconds: k.Histogram(metric.Latency, "belfry_worker_run_seconds", "Duration of commands.",
			prometheus.ExponentialBuckets(0.01, 4, 10)),
		claimSeconds: k.Histogram(metric.Latency, "belfry_worker_claim_seconds", "Time of claim transactions.",
			prometheus.ExponentialBuckets(0.008, 2, 11)),
	}
	m.drops.Reset()
	metric.Zero(m.drops, metric.OneOf("reason", usualDrops()...))
	return m
}

// usualDrops returns the reasons for drops whose series exist from the start. Most others describe
// how attempts end, and would cost every worker a series that stays 0.
func usualDrops() []string {
	return []string{
		run.ReasonOverlap, run.ReasonReplaced, run.ReasonPaused, run.ReasonEdited, run.ReasonDeleted, run.ReasonCancelled,
		run.ReasonStartDeadline, run.ReasonNotHeld, run.ReasonUnclaimed, run.ReasonNoWorker, run.ReasonWorkerLost,
		run.ReasonInvalidJob, run.ReasonRefused, run.LabelOther,
	}
}

// late records how late a run starts, in seconds.
func (m *metrics) late(seconds float64, r *run.Run) {
	seconds = max(0, seconds)
	if seconds < lateExemplar {
		m.lateness.Observe(seconds)
		return
	}
	m.lateness.(prometheus.ExemplarObserver).ObserveWithExemplar(seconds, prometheus.Labels{"run": string(r.ID)})
}
