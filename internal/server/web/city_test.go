package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
)

// cityTeams is the number of teams in a city. Each has a folder and a label.
const cityTeams = 30

// city adds n jobs with a mix of schedules, most of them hashed, in three time zones. Every
// twentieth has a blackout.
func (w *town) city(n int) (jobs []job.Job) {
	schedules := []string{"H H * * *", "H H * * *", "H H * * *", "0 2 * * *", "H 3 * * 1-5", "0 H * * *", "H * * * *", "H */6 * * *", "H/15 * * * *", "*/5 * * * *", "* * * * *"}
	for i := range n {
		team := fmt.Sprintf("team%02d", i%cityTeams)
		j := job.Job{
			Name: fmt.Sprintf("%s/area%d/job%05d", team, i%7, i), Schedule: schedules[i%len(schedules)], Labels: map[string]string{"team": team},
			Timezone: []string{"UTC", "Europe/Berlin", "America/New_York"}[i/cityTeams%3], Cluster: []string{"cluster-a", "cluster-b"}[i/cityTeams%2],
			Action: job.Action{Command: shell("bin/work")},
		}
		if i%20 == 19 {
			j.Blackouts = []job.Blackout{{Name: "sundays", Weekly: "sun 02:00..04:00"}}
		}
		jobs = append(jobs, w.job(j, w.now, "ci"))
	}
	return jobs
}

// cpuTime returns the processor time of this process, which depends less on other processes than
// the elapsed time does.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkPages measures each page with 20,000 jobs, of which 1 % fail and 1 % are late. The goal is
// 200 ms. "first" is the overview after a start, which decodes all jobs, and "edited" the one after a
// job has changed.
func BenchmarkPages(b *testing.B) {
	w := unfolded(b, noon())
	jobs := w.city(20_000 - 21) // the village has 21
	for i, j := range jobs {
		how := way{state: run.StateSucceeded, took: time.Duration(i) * time.Millisecond}
		switch i % 100 {
		case 1:
			how = way{state: run.StateDead, exit: 1}
		case 2:
			how = way{state: run.StateQueued}
		}
		w.run(j, w.now.Add(-2*time.Minute-time.Duration(i)*time.Second), how)
	}
	w.fold()
	site := w.site(Options{Writer: func(access.Principal) admin.Writer { return nil }})
	site.env.Forecasts.Reuse = 0 // so that each page checks for changed jobs
	measure := func(name, path string, prepare func()) {
		b.Run(strings.ReplaceAll(name, "/", "_"), func(b *testing.B) {
			r := httptest.NewRequest(http.MethodGet, path, nil)
			r.Header.Set("Accept-Encoding", "gzip")
			var rec *httptest.ResponseRecorder
			var spent time.Duration
			for b.Loop() {
				b.StopTimer()
				prepare()
				b.StartTimer()
				rec = httptest.NewRecorder()
				before := cpuTime(b)
				as(root(), site).ServeHTTP(rec, r)
				spent += cpuTime(b) - before
			}
			require.Equal(b, http.StatusOK, rec.Code)
			b.ReportMetric(spent.Seconds()*1000/float64(b.N), "cpu-ms/op")
			b.ReportMetric(float64(rec.Body.Len()), "gzip-bytes")
		})
	}
	measure("first", "/", func() { site.env.Forecasts = &forecast.Source{History: w.db, Now: site.env.Now} })
	measure("edited", "/", func() {
		jobs[0].Description += "x"
		w.job(jobs[0], w.now, "ci")
		w.fold()
	})
	measure("overview", "/", func() {})
	for _, path := range []string{
		"jobs", "jobs?view=list", "jobs?sort=next", "jobs?sort=health", "jobs?text=job1", "jobs?folder=team01/", "jobs/crm/sync", "graph/crm/sync",
		"runs", "runs?sort=-took", "runs?job=area3", "runs?state=unstarted", "runs/" + deadRun(w), "dead", "notices", "audit", "members", "load", "edit/crm/sync",
		"calendar", "calendar?month=2026-12", "calendar?day=2026-11-26", "calendar?hour=2026-11-26T02:00:00Z", "report", "report?by=team",
	} {
		measure(path, "/"+path, func() {})
	}
}
