package web

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// busyHour returns the installation in the README's picture. Its past is written as records, so nobody has to wait for it.
func busyHour(t *testing.T, now time.Time) *town {
	t.Helper()
	w := newTown(t, now)
	w.alive()
	chance := rand.New(rand.NewPCG(3, 3))
	for _, one := range []struct {
		name, schedule, team string
		seconds              int // that a run takes
	}{
		{"mail/outbox", "* * * * *", "shop", 4},
		{"shop/expire-carts", "* * * * *", "shop", 2},
		{"payments/capture", "* * * * *", "shop", 9},
		{"infra/check-replicas", "* * * * *", "ops", 1},
		{"shop/stock", "*/2 * * * *", "shop", 70},
		{"etl/clicks", "*/3 * * * *", "data", 140},
		{"crm/sync", "*/5 * * * *", "shop", 45},
		{"shop/prices", "*/5 * * * *", "shop", 20},
		{"etl/partners", "2-59/5 * * * *", "data", 25},
		{"backup/postgres", "*/10 * * * *", "ops", 200},
		{"cache/warm", "4-59/10 * * * *", "shop", 30},
		{"search/reindex", "*/15 * * * *", "shop", 420},
		{"dwh/load-orders", "*/30 * * * *", "data", 600},
		{"shop/sitemap", "0 * * * *", "shop", 50},
		{"billing/invoices", "5 * * * *", "shop", 180},
		{"reports/finance", "40 * * * *", "data", 90},
	} {
		j := job.Job{Name: one.name, Schedule: one.schedule, Cluster: "cluster-a", Labels: map[string]string{"team": one.team}, Action: job.Action{Command: shell("true")}}
		w.recentRuns(w.job(j, now.AddDate(0, 0, -20), "ci@example.org"), time.Duration(one.seconds)*time.Second, chance)
	}
	w.queuedBehindItself("ml/features")
	return w
}

// queuedBehindItself adds a job whose run takes unusually long, so that the next one is late.
func (w *town) queuedBehindItself(name string) {
	const every = 30 * time.Minute
	j := job.Job{Name: name, Schedule: "*/30 * * * *", Overlap: job.OverlapQueue, Cluster: "cluster-b", Action: job.Action{Command: shell("true")}}
	j = w.job(j, w.now.AddDate(0, 0, -20), "ci@example.org")
	slow := w.now.Add(-every - 5*time.Minute).Truncate(every)
	for i := 29; i > 0; i-- {
		w.run(j, slow.Add(-time.Duration(i)*every), way{state: run.StateSucceeded, took: time.Duration(18+i*7%5) * time.Minute, worker: "worker-b1"})
	}
	w.run(j, slow, way{state: run.StateStarted, worker: "worker-b1"})
	for due := slow.Add(every); due.Before(w.now); due = due.Add(every) {
		w.event(run.Event{
			Type: run.EventDeferred, Job: name, Run: run.NewID(name, due, ""), Cluster: j.Cluster, Due: due,
			Trigger: run.TriggerSchedule, Reason: run.ReasonOverlap, At: due, By: "scheduler-1",
		})
	}
}

// recentRuns adds the runs of the last three hours. etl/partners has failed for a quarter of an hour.
func (w *town) recentRuns(j job.Job, usual time.Duration, chance *rand.Rand) {
	schedule, err := j.Compile()
	require.NoError(w.t, err)
	for due, ok := schedule.Next(w.now.Add(-3 * time.Hour)); ok && due.Before(w.now); due, ok = schedule.Next(due) {
		how := way{state: run.StateSucceeded, took: usual*4/5 + time.Duration(chance.Int64N(int64(usual*2/5)))}
		switch {
		case j.Name == "etl/partners" && w.now.Sub(due) < 15*time.Minute:
			how.state, how.exit = run.StateDead, 7
		case due.Add(how.took).After(w.now):
			how.state = run.StateStarted
		}
		w.run(j, due, how)
	}
}
