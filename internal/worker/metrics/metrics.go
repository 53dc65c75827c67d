package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// Metrics holds the Prometheus metrics of one worker. Any goroutine may update them. The gauges that are
// computed at each scrape are added to Factory by status.Worker.Expose.
type Metrics struct {
	Factory *metric.Factory

	Claims, Starts, outcomes           *prometheus.CounterVec
	returns, drops, Errors             *prometheus.CounterVec
	Unreadable                         *prometheus.CounterVec
	ClaimsAborted, Refused, Asked      prometheus.Counter
	LinesDropped                       prometheus.Counter
	NeverFit                           prometheus.Counter
	Heartbeats, HeartbeatsLate         prometheus.Counter
	LanesUsable                        prometheus.Gauge
	LaneAge, Healthy                   *prometheus.GaugeVec
	DeadLetters, OutputCut             prometheus.Counter
	Slots, SlotsFree, Partitions       *prometheus.GaugeVec
	Held, Ahead, Claimed               prometheus.Gauge
	lateness, RunSeconds, ClaimSeconds prometheus.Histogram
	ClaimedAhead                       prometheus.Histogram
}

// The values of the label "what" of belfry_worker_errors_total.
const (
	WhatHeartbeat  = "beat"
	WhatControl    = "control"
	WhatDeadLetter = "dead_letter"
	WhatReport     = "report"
	WhatClaim      = "claim"
	WhatPoll       = "poll"
	WhatOutput     = "output"
)

// maxExecutors bounds the executors of a worker.
const maxExecutors = 6

// OfControl is the label of control records that cannot be read.
const OfControl = "control"

// lateExemplar is the lateness in seconds from which a start leaves the run's ID as an
// exemplar, which tells the run behind a bar of the histogram.
const lateExemplar = 1

// New registers a worker's metrics with reg. It is called once for each worker, and once more for the
// catalogue of metrics.
func New(reg prometheus.Registerer) *Metrics {
	k := metric.NewFactory(reg)
	queue := metric.OneOf("queue", run.QueueRuns, run.QueueRetries)
	slots := metric.OneOf("queue", run.QueueRuns, run.QueueRetries, claim.QueueHeavy, claim.QueueCalls)
	m := &Metrics{
		Factory: k,

		Claims: k.Counters(metric.Traffic, "belfry_worker_claims_total", "Runs claimed.", queue),
		Starts: k.Counters(metric.Traffic, "belfry_worker_starts_total", "Commands started.",
			metric.OneOf("trigger", run.TriggerLabels()...)),
		outcomes: k.Counters(metric.Traffic, "belfry_worker_outcomes_total", "Attempts ended.",
			metric.OneOf("state", run.EndLabels()...)),
		returns: k.Counters(metric.Errors, "belfry_worker_returns_total", "Runs returned without starting.",
			metric.OneOf("reason", run.ReasonNoSlot, run.ReasonDraining, run.ReasonOutOfTouch, run.ReasonNameTaken,
				run.ReasonUnconfirmed, run.ReasonNoIsolation, run.ReasonNoLabel, run.ReasonNoRoom, run.ReasonUnhealthy, run.LabelOther)),
		drops: k.Counters(metric.Errors, "belfry_worker_drops_total", "Runs not started because they were recalled, too late or refused.",
			metric.OneOf("reason", run.ReasonLabels()...)),
		Errors: k.Counters(metric.Errors, "belfry_worker_errors_total", "Errors of Kafka clients.",
			metric.OneOf("what", WhatHeartbeat, WhatControl, WhatDeadLetter, WhatReport, WhatClaim, WhatPoll, WhatOutput),
			metric.OneOf("class", kafka.Classes()...)),
		Unreadable: k.Counters(metric.Errors, "belfry_worker_unreadable_total",
			"Records that could not be read and are skipped.", metric.OneOf("topic", OfControl)),
		ClaimsAborted: k.Counter(metric.Errors, "belfry_worker_claims_aborted_total", "Claim transactions that were aborted or whose outcome is unknown."),
		Refused:       k.Counter(metric.Errors, "belfry_worker_refused_total", "Starts refused by the last check before the command."),
		Asked:         k.Counter(metric.Errors, "belfry_worker_confirms_total", "Runs that were queued so long ago that a scheduler had to confirm them before they started."),
		NeverFit: k.Counter(metric.Errors, "belfry_worker_never_fit_total",
			"Runs that failed because they need more memory or CPUs than any worker that they were offered to has."),
		Heartbeats:     k.Counter(metric.Traffic, "belfry_worker_beats_total", "Heartbeats acknowledged."),
		HeartbeatsLate: k.Counter(metric.Errors, "belfry_worker_beats_late_total", "Heartbeats that were delayed or dropped on a heartbeat partition (lane) because Kafka had not acknowledged the previous one."),
		DeadLetters:    k.Counter(metric.Errors, "belfry_worker_dead_letters_total", "Queue records that could not be read."),
		OutputCut:      k.Counter(metric.Errors, "belfry_worker_output_cut_bytes_total", "Output that was dropped because Kafka was too slow."),
		LinesDropped:   k.Counter(metric.Errors, "belfry_worker_log_lines_dropped_total", "Lines of output that --log-output dropped because stdout was read too slowly."),
		LanesUsable: k.Gauge(metric.Saturation, "belfry_worker_lanes_usable",
			"Heartbeat partitions (lanes) with an acknowledged heartbeat that is recent enough to start runs. One lane is enough."),
		LaneAge: k.Gauges(metric.Saturation, "belfry_worker_lane_seconds",
			"Age of the latest acknowledged heartbeat on a heartbeat partition (lane).", metric.AtMost("lane", member.LanesMost)),
		Healthy: k.Gauges(metric.Errors, "belfry_worker_executor_healthy",
			"1 if an executor takes runs, else 0.", metric.AtMost("executor", maxExecutors)),
		Slots:      k.Gauges(metric.Saturation, "belfry_worker_slots", "Commands that can run at the same time.", slots),
		SlotsFree:  k.Gauges(metric.Saturation, "belfry_worker_slots_free", "Free slots according to the latest heartbeat.", slots),
		Partitions: k.Gauges(metric.Saturation, "belfry_worker_partitions", "Partitions owned.", queue),
		Held:       k.Gauge(metric.Saturation, "belfry_worker_held_runs", "Runs that the worker holds according to the latest heartbeat."),
		Ahead: k.Gauge(metric.Saturation, "belfry_worker_ahead_seconds",
			"Time until the last of the held runs is due, according to the latest heartbeat."),
		ClaimedAhead: k.Histogram(metric.Saturation, "belfry_worker_claimed_ahead_seconds",
			"Time between the claim of a run and its planned start, or 0 if it is late.",
			[]float64{0, 1, 5, 10, 15, 20, 25, 30, 60}),
		Claimed: k.Gauge(metric.Errors, "belfry_worker_last_claim_timestamp_seconds",
			"When the latest claim was committed, or 0. Without runs, there are no claims."),
		lateness: k.Histogram(metric.Latency, "belfry_worker_lateness_seconds", "Time between the planned start of a run and the start of its command.",
			[]float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300}),
		RunSeconds: k.Histogram(metric.Latency, "belfry_worker_run_seconds", "Duration of commands.",
			prometheus.ExponentialBuckets(0.01, 4, 10)),
		ClaimSeconds: k.Histogram(metric.Latency, "belfry_worker_claim_seconds", "Time of claim transactions.",
			prometheus.ExponentialBuckets(0.008, 2, 11)),
	}
	m.drops.Reset()
	metric.Zero(m.drops, metric.OneOf("reason", usualDrops()...))
	return m
}

// usualDrops returns the reasons for which New creates a series of belfry_worker_drops_total in advance. Most
// other reasons describe how attempts end, and would cost every worker a series that stays 0.
func usualDrops() []string {
	return []string{
		run.ReasonOverlap, run.ReasonReplaced, run.ReasonPaused, run.ReasonEdited, run.ReasonDeleted, run.ReasonCancelled,
		run.ReasonStartDeadline, run.ReasonNotHeld, run.ReasonUnclaimed, run.ReasonNoWorker, run.ReasonWorkerLost,
		run.ReasonInvalidJob, run.ReasonRefused, run.LabelOther,
	}
}

// ObserveLateness records how many seconds after its planned time r starts. The runner calls it just before
// the command. From lateExemplar on, the run's ID is attached as an exemplar.
func (m *Metrics) ObserveLateness(seconds float64, r *run.Run) {
	seconds = max(0, seconds)
	if seconds < lateExemplar {
		m.lateness.Observe(seconds)
		return
	}
	m.lateness.(prometheus.ExemplarObserver).ObserveWithExemplar(seconds, prometheus.Labels{"run": string(r.ID)})
}

// CountError counts a failed Kafka request by the class of its error. what is one of the What constants, and
// names the part of the worker that made the request.
func (m *Metrics) CountError(what string, err error) {
	m.Errors.WithLabelValues(what, string(kafka.Classify(err))).Inc()
}

// CountEvent counts a `finished`, `returned` or `dropped` event by its state or reason, and ignores other
// types. It is called once for each event, however often that has to be sent.
func (m *Metrics) CountEvent(ev run.Event) {
	if ev.Type == run.EventFinished {
		m.outcomes.WithLabelValues(ev.Outcome.State.Label()).Inc()
	}
	if ev.Type == run.EventReturned {
		m.returns.WithLabelValues(run.ReasonLabel(ev.Reason)).Inc()
	}
	if ev.Type == run.EventDropped {
		m.drops.WithLabelValues(run.ReasonLabel(ev.Reason)).Inc()
	}
}
