package app

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

const (
	// jobMetricsPath is where a server shows the state of each job.
	jobMetricsPath = "/metrics/jobs"
	// maxShownJobs bounds the jobs of one scrape: each is a series of each metric.
	maxShownJobs = 5000
	// maxPatterns bounds the names and prefixes that a scrape may ask for.
	maxPatterns = 100
)

// jobMetrics are the metrics of one scrape of jobMetricsPath.
type jobMetrics struct {
	maker *metric.Factory

	lastSuccess, nextDue, successWithin, failures *prometheus.GaugeVec
	late, paused, running, runningFor, queued     *prometheus.GaugeVec
	blocked, stalled                              *prometheus.GaugeVec
	locks                                         lockMetrics
	leftOut, allBlocked, allStalled, hostsDown    prometheus.Gauge

	// shownStalled counts the series of stalled, by their value.
	shownStalled map[bool]int
}

func newJobMetrics(reg prometheus.Registerer) *jobMetrics {
	k := metric.NewFactory(reg)
	gauges := func(s metric.Signal, name, help string) *prometheus.GaugeVec {
		return k.Gauges(s, name, help, metric.AtMost("name", maxShownJobs), metric.AtMost("cluster", 1))
	}
	return &jobMetrics{
		maker:         k,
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
	if m.shownStalled[r.HasStall] < admin.MaxStalled {
		m.shownStalled[r.HasStall]++
		set(m.stalled, oneIf(r.HasStall))
	}
	set(m.late, oneIf(health.Late))
	set(m.paused, oneIf(health.Paused))
	set(m.running, float64(r.Running))
	set(m.runningFor, runningFor(r.Strip, now).Seconds())
	set(m.queued, float64(r.Queued))
}

// runningFor returns how long the oldest run has run that has not ended.
func runningFor(strip []history.StripRun, now time.Time) time.Duration {
	for _, r := range strip {
		if r.State == run.StateStarted {
			return max(0, now.Sub(r.Due.Add(r.Lateness)))
		}
	}
	return 0
}

func unix(at time.Time) float64 {
	if at.IsZero() {
		return 0
	}
	return float64(at.UnixMilli()) / 1000
}

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// jobMetricsHandler answers scrapes of the state of jobs. The parameter "job", which may be
// given several times, names jobs, or with a * at its end all whose names begin so;
// without it all jobs are meant. "cluster" leaves out those of other clusters.
func jobMetricsHandler(db *history.DB, log *slog.Logger) http.Handler {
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
		metricsHandler(reg).ServeHTTP(w, r)
	})
}

// find shows the jobs that any of the patterns fits.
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
				return shown[name] || name != prefix && !(open && strings.HasPrefix(name, prefix))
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
			if f.After = page.Next; f.After == "" {
				break
			}
		}
	}
	return nil
}
