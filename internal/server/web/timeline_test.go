package web

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

func TestTimelineShowsOverlaps(t *testing.T) {
	w := newTown(t, noon())
	ran := func(name, worker string, due time.Duration, how way) {
		j := w.job(job.Job{Name: name, Cluster: "cluster-" + worker, Action: job.Action{Command: shell("true")}}, w.now.AddDate(0, -1, 0), "ci")
		how.worker = worker
		w.run(j, w.now.Add(-due), how)
	}
	ran("long", "a", 5*time.Hour, way{state: run.StateSucceeded, took: 2 * time.Hour})
	ran("inside", "a", 210*time.Minute, way{state: run.StateDead, took: time.Minute, exit: 1, retries: 1})
	ran("running", "a", time.Hour, way{state: run.StateStarted})
	ran("backfilled", "b", 10*24*time.Hour, way{state: run.StateSucceeded, late: 10*24*time.Hour - 2*time.Hour, took: time.Hour})
	ran("before", "b", 6*time.Hour, way{state: run.StateSucceeded, took: time.Hour})
	ran("queued", "b", time.Minute, way{state: run.StateQueued})
	w.fold()
	h := as(root(), w.site(Options{}))
	bars := func(page fetched) (all []string) {
		for _, bar := range page.all("rect[data-href]") {
			all = append(all, attr(bar.Parent, "data-job")+" "+attr(bar, "class")+" "+attr(bar, "x")+"+"+attr(bar, "width"))
		}
		return all
	}

	page := get(t, h, "/timeline?from=4h+ago")
	require.Equal(t, []string{
		"inside bad overlaps 12.5000%+0.4167%", "inside bad overlaps 12.9861%+0.4167%", "long good overlaps 0.0000%+25.0000%", "running busy 75.0000%+25.0000%",
		"backfilled good 50.0000%+25.0000%",
	}, bars(page))
	require.Contains(t, words(page.one("[data-worker=a]")), "up to 2 at once")
	require.Contains(t, words(page.one("[data-worker=b]")), "no overlap")
	require.Equal(t, []string{"before good 50.0000%+50.0000%"}, bars(get(t, h, "/timeline?from=7h+ago&to=5h+ago&cluster=cluster-b")))
	for _, query := range []string{"from=someday", "from=1h+ago&to=2h+ago"} {
		require.Equal(t, http.StatusBadRequest, get(t, h, "/timeline?"+query).status, query)
	}

	latest, cut, err := w.db.Attempts(t.Context(), history.AttemptSearch{From: w.now.Add(-4 * time.Hour), To: w.now, Runs: 1})
	require.NoError(t, err)
	require.True(t, cut)
	require.Len(t, latest, 1)
}

func TestDurationsOfAPeriod(t *testing.T) {
	w := newTown(t, noon())
	j := w.job(job.Job{Name: "a", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now.AddDate(0, -2, 0), "ci")
	w.run(j, w.now.AddDate(0, 0, -20), way{state: run.StateSucceeded, took: 50 * time.Minute})
	w.run(j, w.now.AddDate(0, 0, -2), way{state: run.StateSucceeded, took: 7 * time.Second})
	w.fold()
	h := as(root(), w.site(Options{}))
	for period, want := range map[string]string{
		"":    "last 2 runs 1 h",
		"24h": "No run has ended in this period.",
		"7d":  "1 run; each column covers 2 h 48 min 8 s",
		"30d": "2 runs; each column covers 12 h 1 h",
	} {
		require.Contains(t, words(get(t, h, "/jobs/a?period="+period).one("[aria-labelledby=h-dur]")), want, period)
	}
	require.Equal(t, http.StatusBadRequest, get(t, h, "/jobs/a?period=ever").status)
}
