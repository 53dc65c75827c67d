package scheduler

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// capacity contains the workers and free slots of a cluster in the latest membership snapshot.
type capacity struct{ workers, free, freeRetries int }

// registerGaugeFuncs adds the metrics that are computed at each scrape. If the scheduler is
// stuck, they show it; stored values would stay good.
func (s *scheduler) registerGaugeFuncs() {
	k := s.metrics.maker
	cluster := metric.AtMost("cluster", maxClusters+1)
	k.GaugeFunc(metric.Fact, "belfry_scheduler_shards_expected", "Shards of the installation.",
		func() float64 { return float64(s.o.Shards) })
	k.GaugeFunc(metric.Errors, "belfry_scheduler_last_beat_timestamp_seconds",
		"When the latest acknowledged heartbeat was sent.", func() float64 { return unix(s.status.lastHeartbeat.Get()) })
	k.GaugeFunc(metric.Latency, "belfry_scheduler_open_transaction_seconds",
		"Age of the oldest transaction that has not ended; 0 if there is none.", func() float64 { return s.openTransaction(time.Now()) })
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_overdue_runs",
		"Runs of the owned shards that should have started and have not.", cluster,
		func() map[string]float64 { return s.overdue(func(o overdue) float64 { return float64(o.Runs) }) })
	k.GaugesFunc(metric.Latency, "belfry_scheduler_overdue_seconds",
		"Age of the oldest run of the owned shards that should have started and has not.", cluster,
		func() map[string]float64 {
			return s.overdue(func(o overdue) float64 { return o.age(time.Now()) })
		})
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_waiting_runs",
		"Runs of the owned shards that wait because no worker can take them, or for a lock or their turn.", metric.OneOf("reason", waitingReasons()...), s.waiting)
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_workers",
		"Live workers of the clusters that have one, had one in the last hour, or have runs waiting.", cluster,
		func() map[string]float64 {
			return s.capacityGauge(func(r capacity) float64 { return float64(r.workers) })
		})
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_slots_free",
		"Free slots for first attempts that runs can reach.", cluster,
		func() map[string]float64 { return s.capacityGauge(func(r capacity) float64 { return float64(r.free) }) })
	k.GaugesFunc(metric.Saturation, "belfry_scheduler_retry_slots_free",
		"Free slots for retries that runs can reach.", cluster,
		func() map[string]float64 {
			return s.capacityGauge(func(r capacity) float64 { return float64(r.freeRetries) })
		})
	k.GaugeFunc(metric.Saturation, "belfry_scheduler_pending_timers", "Pending timers of the owned shards.",
		func() float64 { return float64(s.timerCounts().Runs) })
	k.GaugeFunc(metric.Latency, "belfry_scheduler_timer_overdue_seconds",
		"Age of the oldest timer of the owned shards that is due and has not started, without those of pauses and blackouts.",
		func() float64 { return s.timerCounts().age(time.Now()) })
	k.GaugeFunc(metric.Errors, "belfry_scheduler_late_starts",
		"Runs of the owned shards that may have run twice: in the last 10 minutes, a worker announced their start after another had received them, and has not given them back.",
		s.lateStarts)
	s.registerBusiest()
}

// lateStartsFor is how long a late start is reported.
const lateStartsFor = 10 * time.Minute

func (s *scheduler) lateStarts() (sum float64) {
	for _, l := range s.ownLoops() {
		sum += float64(l.status.lateStarts.Load())
	}
	return sum
}

// timerCounts returns the number of pending timers, and when the oldest was due.
func (s *scheduler) timerCounts() (sum overdue) {
	for _, l := range s.ownLoops() {
		if c := l.status.timers.Load(); c != nil {
			if sum.Runs += c.Pending; !c.Oldest.IsZero() {
				sum = sum.with(0, c.Oldest)
			}
		}
	}
	return sum
}

// unix returns a time for Prometheus, or 0 for the zero time.
func unix(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixNano()) / 1e9
}

// openTransaction returns the age of the oldest open transaction in seconds.
func (s *scheduler) openTransaction(now time.Time) float64 {
	var longest time.Duration
	for _, l := range s.ownLoops() {
		if begun := l.status.committing.Get(); !begun.IsZero() {
			longest = max(longest, now.Sub(begun))
		}
	}
	return longest.Seconds()
}

func (s *scheduler) ownLoops() []*loop {
	if loops := s.status.loops.Load(); loops != nil {
		return *loops
	}
	return nil
}

// overdue adds up a value over the shards, by cluster label.
func (s *scheduler) overdue(value func(overdue) float64) map[string]float64 {
	sums := map[string]overdue{}
	for _, l := range s.ownLoops() {
		of := l.status.overdue.Load()
		if of == nil {
			continue
		}
		for cluster, o := range *of {
			cluster = s.metrics.clusters.label(cluster)
			sums[cluster] = sums[cluster].with(o.Runs, o.Oldest)
		}
	}
	values := map[string]float64{}
	for cluster := range s.latestCapacity() {
		values[s.metrics.clusters.label(cluster)] = 0
	}
	for cluster, o := range sums {
		values[cluster] = value(o)
	}
	return values
}

// waitingReasons returns the reasons for which shards hold runs back.
func waitingReasons() []string {
	return slices.DeleteFunc(run.Reasons(), func(reason string) bool { return !run.Reason(reason).IsObstacle() && !run.Reason(reason).AwaitsTurn() })
}

// waiting adds up the runs that the shards hold back, by reason.
func (s *scheduler) waiting() map[string]float64 {
	values := map[string]float64{}
	for _, reason := range waitingReasons() {
		values[reason] = 0
		for _, l := range s.ownLoops() {
			if of := l.status.waiting.Load(); of != nil {
				values[reason] += float64((*of)[reason])
			}
		}
	}
	return values
}

// capacityGauge returns a value of the latest membership snapshot, by cluster label. A cluster with
// overdue runs is included even if it never had a worker.
func (s *scheduler) capacityGauge(value func(capacity) float64) map[string]float64 {
	sums := map[string]capacity{}
	for cluster, r := range s.latestCapacity() {
		cluster = s.metrics.clusters.label(cluster)
		sum := sums[cluster]
		sums[cluster] = capacity{sum.workers + r.workers, sum.free + r.free, sum.freeRetries + r.freeRetries}
	}
	values := s.overdue(func(overdue) float64 { return 0 })
	for cluster, r := range sums {
		values[cluster] = value(r)
	}
	return values
}

func (s *scheduler) latestCapacity() map[string]capacity {
	if rooms := s.status.capacity.Load(); rooms != nil {
		return *rooms
	}
	return nil
}

// publishCapacity stores the free slots of each cluster. Clusters whose last worker
// died within the last hour are included, so that an alert can report them.
func (s *scheduler) publishCapacity(members []member.Member) {
	rooms := map[string]capacity{}
	for _, m := range members {
		if m.Role != member.RoleWorker {
			continue
		}
		r := rooms[m.Cluster]
		if m.Status == member.StatusLive {
			r.workers++
		}
		rooms[m.Cluster] = r
	}
	for cluster, free := range member.FreeSlotsByCluster(members) {
		r := rooms[cluster]
		r.free, r.freeRetries = free.Runs, free.Retries
		rooms[cluster] = r
	}
	s.status.capacity.Store(&rooms)
}

// overdue contains the runs that should have started.
type overdue struct {
	Runs   int
	Oldest time.Time
}

func (o overdue) with(runs int, oldest time.Time) overdue {
	o.Runs += runs
	if o.Oldest.IsZero() || oldest.Before(o.Oldest) {
		o.Oldest = oldest
	}
	return o
}

func (o overdue) age(now time.Time) float64 {
	if o.Oldest.IsZero() {
		return 0
	}
	return max(0, now.Sub(o.Oldest).Seconds())
}

// lateReports returns the reports that can be late.
func lateReports() []run.EventType {
	return []run.EventType{run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped}
}

// countLate counts a late report.
func (m *metrics) countLate(ev *run.Event) {
	for _, report := range lateReports() {
		if strings.HasPrefix(ev.Reason, string(report)) {
			m.lateReports.WithLabelValues(string(report)).Inc()
		}
	}
}
