package exporter

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

const (
	// JobsPath is where a server shows the state of each job.
	JobsPath = "/metrics/jobs"
	// maxShownJobs bounds the jobs of one scrape: each is a series of each metric.
	maxShownJobs = 5000
	// maxPatterns bounds the names and prefixes that a scrape may ask for.
	maxPatterns = 100
)

// jobMetrics are the metrics of one scrape of JobsPath.
type jobMetrics struct {
	factory *metric.Factory

	lastSuccess, nextDue, successWithin, failures *prometheus.GaugeVec
	late, paused, running, runningFor, queued     *prometheus.GaugeVec
	blocked, stalled                              *prometheus.GaugeVec
	locks                                         lockMetrics
	leftOut, allBlocked, allStalled, hostsDown    prometheus.Gauge

	// shownStalled counts the series of stalled, by their value.
	shownStalled map[bool]int
}

// newJobMetrics registers the metrics of JobsPath, without values. Each scrape has its own, so that a deleted job
// leaves no series behind.
func newJobMetrics(reg prometheus.Registerer) *jobMetrics {
	k := metric.NewFactory(reg)
	gauges := func(s metric.Signal, name, help string) *prometheus.GaugeVec {
		return k.Gauges(s, name, help, metric.AtMost("name", maxShownJobs), metric.AtMost("cluster", 1))
	}
	return &jobMetrics{
		factory:       k,
		shownStalled:  map[bool]int{},
		lastSuccess:   gauges(metric.Errors, "belfry_job_last_success_timestamp_seconds", "When a run of the job last succeeded; 0 if none is known."),
		nextDue:       gauges(metric.Traffic, "belfry_job_next_due_timestamp_seconds", "When the job is due next; 0 if never, or while it is paused."),
		successWithin: gauges(metric.Fact, "belfry_job_success_within_seconds", "The job's expect_success_within; 0 if it has none."),
		failures:      gauges(metric.Errors, "belfry_job_failures_in_row", "Runs that failed since the last success, of the last 30."),
		blocked:       gauges(metric.Errors, "belfry_job_blocked", "1 if a due time of the job is blocked or was skipped because of a dependency, else 0. Only for jobs with needs or depends_on_past."),
		stalled:       gauges(metric.Errors, "belfry_job_stalled", "1 if the job is stalled, also if it is shown as late, overdue or failing, else 0. At most 100 jobs are shown with each value."),
		late:          gauges(metric.Latency, "belfry_job_late", "1 if a run of the job should have started and has not, else 0."),
		paused:        gauges(metric.Fact, "belfry_job_paused", "1 if the job is paused, else 0."),
		running:       gauges(metric.Saturation, "belfry_job_running_runs", "Runs of the job that have started and not ended."),
		runningFor:    gauges(metric.Latency, "belfry_job_running_seconds", "Age of the oldest running run among the job's last 30 runs, or 0."),
		queued:        gauges(metric.Saturation, "belfry_job_queued_runs", "Runs of the job that are neither started nor ended."),
		allBlocked:    k.Gauge(metric.Errors, "belfry_jobs_blocked", "Selected jobs with a due time that is blocked or was skipped because of a dependency, including those that are not shown."),
		allStalled:    k.Gauge(metric.Errors, "belfry_jobs_stalled", "Selected jobs that are stalled, including those that are not shown."),
		leftOut:       k.Gauge(metric.Errors, "belfry_jobs_left_out", "Selected jobs that are not shown, because there are more than 5,000."),
		hostsDown:     k.Gauge(metric.Errors, "belfry_hosts_down", "Hosts that are down although an unpaused job with each expects them."),
		locks:         newLockMetrics(k),
	}
}

// set adds the series of one job to the scrape, from its row in the history. The series for blocked and stalled are
// left out for many jobs, to stay within Prometheus's limit of samples.
func (m *jobMetrics) set(r *history.JobRow, now time.Time) {
	set := func(g *prometheus.GaugeVec, value float64) {
		g.WithLabelValues(r.Job.Job.Name, r.Job.Job.Cluster).Set(value)
	}
	set(m.lastSuccess, unix(r.LastSuccess))
	set(m.nextDue, unix(r.Next))
	set(m.successWithin, r.Job.Job.ExpectSuccessWithin.Seconds())
	set(m.failures, float64(r.FailuresInRow))
	health := r.Health()
	if r.Job.Job.Waits() { // a tenth series for every job would exceed the sample_limit of 50,000
		set(m.blocked, oneIf(health.Blocked))
	}
	if m.shownStalled[r.HasStall] < jobs.MaxStalled {
		m.shownStalled[r.HasStall]++
		set(m.stalled, oneIf(r.HasStall))
	}
	set(m.late, oneIf(health.Late))
	set(m.paused, oneIf(health.Paused))
	set(m.running, float64(r.Running))
	set(m.runningFor, runningFor(r.Strip, now).Seconds())
	set(m.queued, float64(r.Queued))
}

// runningFor returns for how long the oldest running run among a job's recent ones has been running, or 0. An alert can
// then find a job that hangs.
func runningFor(strip []history.StripRun, now time.Time) time.Duration {
	for _, r := range strip {
		if r.State == run.StateStarted {
			return max(0, now.Sub(r.Due.Add(r.Lateness)))
		}
	}
	return 0
}

// unix returns a time as the value of a metric: seconds since 1970, or 0 for the zero time.
func unix(at time.Time) float64 {
	if at.IsZero() {
		return 0
	}
	return float64(at.UnixMilli()) / 1000
}

// oneIf returns a condition as the value of a metric: 1 for true, and 0 for false.
func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// JobsHandler answers scrapes of the state of jobs, from the history. The parameter "job" names a job, or with a * at
// its end all whose names begin so. It may be repeated, and without it all jobs are meant. The parameter "cluster"
// leaves out the jobs of other clusters.
func JobsHandler(db *history.DB, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		patterns := r.URL.Query()["job"]
		if len(patterns) > maxPatterns {
			http.Error(w, "the job parameter can be given at most 100 times", http.StatusBadRequest)
			return
		}
		if len(patterns) == 0 {
			patterns = []string{"*"}
		}
		reg := prometheus.NewRegistry()
		m := newJobMetrics(reg)
		if err := m.find(r.Context(), db, patterns, r.URL.Query().Get("cluster")); err != nil {
			log.Warn("cannot collect the metrics of jobs, so this scrape fails", "error", err)
			http.Error(w, "cannot read the run history", http.StatusServiceUnavailable)
			return
		}
		Handler(reg).ServeHTTP(w, r)
	})
}

// find fills the metrics of one scrape from the history: those of hosts and locks, and those of each job in the cluster
// that matches a pattern. Jobs beyond maxShownJobs only count in the totals.
func (m *jobMetrics) find(ctx context.Context, db *history.DB, patterns []string, cluster string) error {
	now := time.Now()
	down, locks, err := db.HostsAndLocks(ctx)
	if err != nil {
		return err
	}
	m.hostsDown.Set(float64(len(down)))
	m.locks.set(locks, now)
	shown := map[string]bool{}
	for _, pattern := range patterns {
		prefix, open := strings.CutSuffix(pattern, "*")
		f := history.JobSearch{Text: prefix, Cluster: cluster, Limit: 500, CountOnce: true}
		for {
			page, err := db.SearchJobs(ctx, f, now)
			if err != nil {
				return err
			}
			rows := slices.DeleteFunc(page.Jobs, func(r history.JobRow) bool {
				name := r.Job.Job.Name
				matchesPrefix := open && strings.HasPrefix(name, prefix)
				matches := name == prefix || matchesPrefix
				return shown[name] || !matches
			})
			for i := range rows {
				m.allBlocked.Add(oneIf(rows[i].Health().Blocked))
				m.allStalled.Add(oneIf(rows[i].HasStall))
				if len(shown) == maxShownJobs {
					m.leftOut.Inc()
					continue
				}
				shown[rows[i].Job.Job.Name] = true
				m.set(&rows[i], now)
			}
			f.After = page.Next
			if f.After == "" {
				break
			}
		}
	}
	return nil
}
