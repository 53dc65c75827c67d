package web

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestCalendarHasAllThatWillRun(t *testing.T) {
	w := newTown(t, noon())
	in := func(hours int) time.Time { return w.now.Truncate(time.Hour).Add(time.Duration(hours) * time.Hour) }
	w.needing("paused", "0 * * * *")
	w.needing("skipped", "0 * * * *")
	w.needing("follower", "", job.Need{Job: "skipped"})
	w.needing("expire", "")
	w.needing("flaky", "")
	w.event(run.Event{
		Type: run.EventEnqueued, Job: "flaky", Run: run.NewID("flaky", in(-1), ""), Cluster: "cluster-a", Trigger: run.TriggerManual,
		Due: in(-1), At: w.now, NotBefore: in(2), Attempt: 2, Fence: 2,
	})
	w.event(run.Event{Type: run.EventBackfill, Job: "skipped", At: w.now, Backfill: "b1", Progress: &run.Progress{ID: "b1", At: w.now, From: in(-48), To: in(-24), Phase: run.PhaseRunning}})
	for _, st := range []jobstate.JobState{
		{Job: "paused", Paused: true, Adjustments: jobstate.Adjustments{PausedUntil: in(3)}},
		{Job: "skipped", Adjustments: jobstate.Adjustments{Skip: in(2)}},
		{Job: "expire", Timers: &jobstate.TimerState{Pending: 3, Next: in(2)}},
	} {
		value, err := topic.EncodeState(st)
		w.add(w.names.State(), w.shard(st.Job), st.Job, value, err, w.now)
	}
	w.fold()
	h := as(root(), w.site(Options{}))
	hour := func(n int) string { return words(get(t, h, "/calendar?hour="+in(n).Format(time.RFC3339)).root) }

	for _, want := range []string{"5 jobs due 2 runs", "expire timer 1 run", "flaky retry 1 run", "paused skipped:", "follower skipped:", "2 later timers"} {
		require.Contains(t, hour(2), want)
	}
	require.Contains(t, hour(3), "3 jobs due 3 runs")
	require.Contains(t, words(get(t, h, "/calendar").one("#pending")), "the rest of the backfill")
	require.Contains(t, words(get(t, h, "/").one("#pending")), "the rest of the backfill")
	require.Contains(t, words(get(t, h, "/jobs/flaky").one("[aria-labelledby=h-up]")), "retry")
	load := get(t, h, "/load")
	require.Contains(t, words(load.one("#pending")), "2 later timers")
	require.Contains(t, words(load.root), "cluster-a 70 runs", "3 hourly jobs without 4 paused or skipped due times, a timer and a retry")
	require.Empty(t, get(t, h, "/calendar?job=paused").all("#pending"))
}
