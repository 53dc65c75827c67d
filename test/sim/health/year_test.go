package health

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// A kind is a sort of healthy job. Its commands take between half of takes and all of it.
type kind struct {
	name     string
	count    int
	schedule string
	takes    time.Duration
	// batch is how long the due times take that fit.
	batch time.Duration
	fits  func(due time.Time) bool
	set   func(d *job.Job, number int)
}

func kinds() []kind {
	nightly := func(due time.Time) bool { return due.Hour() == 2 && due.Minute() == 0 }
	monthly := func(due time.Time) bool { return due.Day() == 1 && due.Hour() == 4 }
	locked := func(d *job.Job, n int) { d.Lock, d.LockPermits = fmt.Sprint("db", n), 1 }
	return []kind{
		{name: "poller", count: 3, schedule: "*/10 * * * *", takes: 2 * time.Second, batch: 50 * time.Minute, fits: nightly},
		{name: "export", count: 10, schedule: "0 * * * *", takes: time.Minute, batch: 150 * time.Minute, fits: monthly},
		{name: "backup", count: 4, schedule: "55 1 * * 0", takes: 3 * time.Hour, set: locked},
		{name: "sync", count: 4, schedule: "0 * * * *", takes: time.Minute, set: locked},
		{name: "extract", count: 30, schedule: "30 2 * * *", takes: time.Hour, set: func(d *job.Job, _ int) { d.Timezone, d.ExpectSuccessWithin = "Europe/Berlin", 28*time.Hour }},
		{name: "load", count: 30, takes: 20 * time.Minute, set: func(d *job.Job, n int) { d.Needs, d.DoneBy = []job.Need{{Job: fmt.Sprint("extract", n)}}, "08:00" }},
		{name: "rotate", count: 19, schedule: "0 0 * * *", takes: 5 * time.Minute, set: func(d *job.Job, _ int) { d.Each, d.MaxParallel, d.Timeout = job.EachWorker, 1, time.Hour }},
		{name: "report", count: 40, schedule: "0 9 * * 1-5", takes: 10 * time.Minute, set: func(d *job.Job, _ int) { d.Timezone, d.Jitter = "America/New_York", time.Hour }},
		{name: "digest", count: 30, schedule: "0 12 * * 5", takes: 30 * time.Second},
		{name: "invoice", count: 30, schedule: "0 6 1 * *", takes: 5 * time.Hour, set: func(d *job.Job, n int) { d.ExpectedDuration = time.Duration(n%2) * 6 * time.Hour }},
	}
}

func (w *world) addKind(k kind) {
	alarms := []job.When{job.WhenStalled, job.WhenFailing, job.WhenNoSuccess, job.WhenNotDone}
	for n := range k.count {
		d := job.Default()
		d.Name, d.Cluster, d.Command = fmt.Sprint(k.name, n), topic.DefaultCluster, []string{"true"}
		d.Schedule, d.Overlap, d.Notify = k.schedule, job.OverlapSkip, []job.Notify{{When: alarms, To: []string{"pager"}}}
		if k.set != nil {
			k.set(&d, n)
		}
		f := &facts{def: d, healthy: true, takes: func(due time.Time) time.Duration {
			if k.fits != nil && k.fits(due) {
				return k.batch - w.upTo(k.batch/5)
			}
			return k.takes - w.upTo(k.takes/2)
		}}
		w.jobs = append(w.jobs, f)
		w.apply(f)
	}
}

// TestHealthyJobsRaiseNoAlarmInAYear has a deployment, a reboot, a suspend or a step of the clock about once a day.
func TestHealthyJobsRaiseNoAlarmInAYear(t *testing.T) {
	repo.Slow(t, "it runs 200 jobs for a year")
	// docs/reference/states.md: "A job's first long run or wait can be a stall, because it is not usual yet".
	learned, end := begin().AddDate(0, 0, 35), begin().AddDate(1, 0, 0)
	if repo.InSample() {
		end = begin().AddDate(0, 0, 65)
	}
	w, early := newWorld(t, 1), 0
	w.period = 3 * time.Minute // so that the disturbances take up to ten
	w.onNotice = func(n *run.Notice) {
		if n.When != job.WhenRecovered {
			require.False(t, w.now.After(learned), "%s: %s: %s", stamp(w.now), n.Job, run.NoticeWords(n))
			early++
		}
	}
	for _, k := range kinds() {
		w.addKind(k)
	}
	runs := 0
	for w.now.Before(end) {
		w.passUntil(w.now.Add(w.upTo(48 * time.Hour)))
		pick(w, w.deploy, w.deploy, w.outage, w.suspend, w.stepClock)(nil)
		for _, f := range w.jobs {
			runs, f.commands = runs+len(f.commands), nil
		}
	}
	require.Positive(t, early, "the first batch of a poller is a stall")
	t.Logf("figure: %d runs of %d jobs had %d alarms in the first five weeks, and none later", runs, len(w.jobs), early)
}

func (w *world) deploy(*facts) {
	for _, request := range []run.RequestType{run.RequestHold, run.RequestRelease} {
		for _, f := range w.jobs {
			w.request(f, run.Request{Type: request, Hold: "deploy"})
			f.def.Command = []string{"true", stamp(w.now)}
			w.apply(f)
		}
		w.passUntil(w.now.Add(w.upTo(15 * time.Minute)))
	}
}

// stepClock makes the clock wrong by up to ten minutes, and corrects it a minute later.
func (w *world) stepClock(*facts) {
	w.setClock(w.upTo(20*time.Minute) - 10*time.Minute)
	w.passUntil(w.now.Add(time.Minute))
	w.setClock(0)
}
