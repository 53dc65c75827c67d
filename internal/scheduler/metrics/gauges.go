package metrics

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// gauges computes the gauges from the status, on the goroutine of a scrape. A value that the scheduler stored
// would stay good while the scheduler is stuck. An age that is computed at each scrape keeps growing.
type gauges struct {
	status   *status.Scheduler
	clusters *clusters
	busiest  *prometheus.Desc
}

// RegisterGauges adds the gauges that are computed from s at each scrape. A scheduler calls it once, at
// its start. shards is the number of shards of the installation.
func (m *Metrics) RegisterGauges(s *status.Scheduler, shards int32) {
	k, g := m.factory, &gauges{status: s, clusters: &m.clusters}
	cluster := metric.AtMost("cluster", maxClusters+1)
	k.GaugeFunc(metric.Fact, "belfry_scheduler_shards_expected", "Shards of the installation.",
		func() float64 { return float64(shards) })
	k.TimeFunc(metric.Errors, "belfry_scheduler_last_beat_timestamp_seconds",
		"When the latest acknowledged heartbeat was sent.", s.LastHeartbeat.Get)
	k.GaugeFunc(metric.Latency, "belfry_scheduler_open_transaction_seconds",
		"Age of the oldest transaction that has not ended; 0 if there is none.",
		g.oldest(func(of *status.Shard) time.Time { return of.Committing.Get() }))
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_overdue_runs",
		"Runs of the owned shards that should have started and have not.", cluster,
		g.byCluster(func(c clusterTotals) float64 { return float64(c.overdue) }))
	k.GaugesFunc(metric.Latency, "belfry_scheduler_overdue_seconds",
		"Age of the oldest run of the owned shards that should have started and has not.", cluster,
		g.byCluster(func(c clusterTotals) float64 { return c.overdueSeconds }))
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_waiting_runs",
		"Runs of the owned shards that wait because no worker can take them, or for a lock or their turn.", metric.OneOf("reason", waitingReasons()...), g.waiting)
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_workers",
		"Live workers of the clusters that have one, had one in the last hour, or have runs waiting.", cluster,
		g.byCluster(func(c clusterTotals) float64 { return float64(c.workers) }))
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_slots_free",
		"Free slots for first attempts that runs can reach.", cluster,
		g.byCluster(func(c clusterTotals) float64 { return float64(c.free) }))
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_retry_slots_free",
		"Free slots for retries that runs can reach.", cluster,
		g.byCluster(func(c clusterTotals) float64 { return float64(c.freeRetries) }))
	k.GaugeFunc(metric.Traffic, "belfry_scheduler_jobs", "Jobs in the owned shards.",
		g.sum(func(of *status.Shard) int { return of.Size.Get().Jobs }))
	k.GaugeFunc(metric.Saturation, "belfry_scheduler_unfinished_runs", "Unfinished runs in the owned shards.",
		g.sum(func(of *status.Shard) int { return of.Size.Get().Unfinished }))
	k.GaugeFunc(metric.Saturation, "belfry_scheduler_pending_timers", "Pending timers of the owned shards.",
		g.sum(func(of *status.Shard) int { return of.Timers.Get().Pending }))
	k.GaugeFunc(metric.Latency, "belfry_scheduler_timer_overdue_seconds",
		"Age of the oldest timer of the owned shards that is due and has not started, without those of pauses and blackouts.",
		g.oldest(func(of *status.Shard) time.Time { return of.Timers.Get().Oldest }))
	k.GaugeFunc(metric.Errors, "belfry_scheduler_late_starts",
		"Runs of the owned shards that may have run twice: in the last 10 minutes, a worker announced their start after another had received them, and has not given them back.",
		g.sum(func(of *status.Shard) int { return int(of.LateStarts.Load()) }))

	busiest := metric.Desc{
		Name: "belfry_scheduler_busiest_job_slots", Kind: metric.KindGauge, Signal: metric.Saturation,
		Help:   "Slots for first attempts of the job that takes the most, among the owned shards. While the cluster has a free slot, it is 0 and the name is empty.",
		Labels: []metric.Label{cluster, metric.AtMost("name", 1)},
	}
	g.busiest = prometheus.NewDesc(busiest.Name, busiest.Help, []string{"cluster", "name"}, nil)
	k.Register(g, busiest)
}

// sum returns the function of a gauge that adds up a value of all owned shards at each scrape.
func (g *gauges) sum(value func(*status.Shard) int) func() float64 {
	return func() (sum float64) {
		for _, of := range g.status.Shards.Get() {
			sum += float64(value(of))
		}
		return sum
	}
}

// oldest returns the function of a gauge that shows, at each scrape, the age of the earliest time that an owned shard has.
func (g *gauges) oldest(since func(*status.Shard) time.Time) func() float64 {
	return func() (seconds float64) {
		for _, of := range g.status.Shards.Get() {
			seconds = max(seconds, age(since(of)))
		}
		return seconds
	}
}

// clusterTotals contains the values of all gauges for one value of the label `cluster`.
type clusterTotals struct {
	workers, free, freeRetries, overdue int
	overdueSeconds                      float64
}

// byCluster returns the function of a gauge with the label `cluster`, which Prometheus calls at each scrape. The gauge
// has a series for each cluster with workers or with overdue runs. So a cluster that never had a worker
// shows 0 workers, and an alert can report it.
func (g *gauges) byCluster(value func(clusterTotals) float64) func() map[string]float64 {
	return func() map[string]float64 {
		totals := map[string]clusterTotals{}
		for cluster, capacity := range g.status.Capacity.Get() {
			label := g.clusters.label(cluster)
			t := totals[label]
			t.workers += capacity.Workers
			t.free += capacity.Free
			t.freeRetries += capacity.FreeRetries
			totals[label] = t
		}
		for _, of := range g.status.Shards.Get() {
			for cluster, overdue := range of.Runs.Get().Overdue {
				label := g.clusters.label(cluster)
				t := totals[label]
				t.overdue += overdue.Runs
				t.overdueSeconds = max(t.overdueSeconds, age(overdue.Oldest))
				totals[label] = t
			}
		}
		values := map[string]float64{}
		for label, t := range totals {
			values[label] = value(t)
		}
		return values
	}
}

// waiting returns, at each scrape, how many runs of the owned shards wait for each of waitingReasons.
func (g *gauges) waiting() map[string]float64 {
	values := map[string]float64{}
	for _, reason := range waitingReasons() {
		values[reason] = g.sum(func(of *status.Shard) int { return of.Runs.Get().Waiting[reason] })()
	}
	return values
}

// waitingReasons returns the values of the label `reason` of the gauge of waiting runs, for its registration and for each
// scrape. They are the reasons for which no worker can take a run, or for which it waits for a lock or its turn.
func waitingReasons() []string {
	return slices.DeleteFunc(run.Reasons(), func(reason string) bool { return !run.Reason(reason).IsObstacle() && !run.Reason(reason).AwaitsTurn() })
}

// Describe implements prometheus.Collector for the gauge of the busiest job. The registry calls it when that is registered.
func (g *gauges) Describe(out chan<- *prometheus.Desc) { out <- g.busiest }

// Collect implements prometheus.Collector. At each scrape, it names the job that takes the most slots of each cluster.
// It does so only while no slot is free, because each new name costs Prometheus a series.
func (g *gauges) Collect(out chan<- prometheus.Metric) {
	all, capacity := map[string]shard.Busiest{}, g.status.Capacity.Get()
	for cluster := range capacity {
		all[g.clusters.label(cluster)] = shard.Busiest{}
	}
	for _, of := range g.status.Shards.Get() {
		for cluster, b := range of.Runs.Get().Busiest {
			if capacity[cluster].Free == 0 {
				label := g.clusters.label(cluster)
				all[label] = all[label].Max(b)
			}
		}
	}
	for cluster, b := range all {
		out <- prometheus.MustNewConstMetric(g.busiest, prometheus.GaugeValue, float64(b.Slots), cluster, b.Job)
	}
}

// age returns the seconds since t for a gauge. It is 0 if t is zero or in the future.
func age(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return max(0, time.Since(t).Seconds())
}
