package model

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The model of when a run starts. Its rights follow from its origin, wherever it waits.

// isDueTime reports whether the schedule has made r, and no backfill has adopted it.
func (r *modelRun) isDueTime() bool { return !r.trigger.Manual() && r.backfill == "" }

// competes reports whether r skips and replaces other runs that do.
func (r *modelRun) competes() bool {
	return r.backfill == "" && !r.timer && r.trigger != run.TriggerRequeue
}

// drawLimits may give a job blackouts, a deadline, max_unfinished and timers. The blackouts cover no due
// time, but the times at which runs are released or catch up.
func (w *world) drawLimits(d *job.Job) {
	for i := range pick(w, 0, 15) {
		from := dayAt(1 + w.IntN(20)).Add(pick(w, 7*time.Minute, 19*time.Minute, 55*time.Minute) + 30*time.Second)
		d.Blackouts = append(d.Blackouts, job.Blackout{Name: fmt.Sprint("works-", i), From: from, To: from.Add(pick(w, 25*time.Minute, 2*time.Hour))})
	}
	d.StartDeadline = pick(w, 0, 0, 20*time.Minute, 60*time.Hour)
	d.MaxUnfinished = pick(w, 0, 0, 2, 3)
	d.Timers = pick(w, nil, &job.Timers{Rate: w.rate})
}

// held says what keeps the first attempt of r from starting whatever other runs do, or "".
func (w *world) held(r *modelRun) string {
	inBlackout := slices.ContainsFunc(r.job.def.Blackouts, func(b job.Blackout) bool { return !w.now.Before(b.From) && w.now.Before(b.To) })
	switch {
	case r.job.onHold:
		return "its job is held"
	case r.job.paused && (r.isDueTime() || r.timer):
		return "its job is paused"
	case inBlackout && (r.isDueTime() || r.timer || r.repair):
		return "its job is in a blackout"
	}
	return ""
}

// tooLate reports whether the start deadline of r has passed. That of a due time which is caught up is the
// window, which is longer than a history.
//
// docs/reference/admission.md: "If it states a longer window, a missed due time may start until that window ends".
func (w *world) tooLate(r *modelRun) bool {
	limit, hasWindow := r.job.def.StartDeadline, r.caughtUp && r.job.def.CatchUp.Policy != job.CatchUpNone
	return limit > 0 && r.isDueTime() && !hasWindow && len(r.needs()) == 0 && w.now.Sub(r.ready) >= limit
}

// full reports whether the other runs on a host leave no room for r. Without each, the host is "".
func (w *world) full(r *modelRun, host string) bool {
	def := &r.job.def
	beside := func(p *part) bool { return p.of != r && p.of.job == r.job && p.host == host && p.inProgress() }
	alike := func(p *part) bool { return beside(p) && p.of.backfill == "" && p.of.competes() == r.competes() }
	return def.Overlap != job.OverlapAllow && w.count(beside) > 0 ||
		def.MaxUnfinished > 0 && r.backfill == "" && w.count(alike) >= def.MaxUnfinished
}

// rivals returns the other runs whose needs are met and that compete with r.
func (r *modelRun) rivals() []*modelRun {
	return slices.DeleteFunc(slices.Clone(r.job.runs), func(o *modelRun) bool {
		return o == r || !r.competes() || !o.competes() || len(o.needs()) > 0
	})
}

// alike counts the other runs that share max_unfinished with r. Backfills and timers wait instead.
//
// docs/reference/admission.md: "Nor do they use up its max_unfinished".
func (r *modelRun) alike() (n int) {
	for _, o := range r.job.runs {
		if o != r && !r.timer && o.backfill+r.backfill == "" && o.competes() == r.competes() && len(o.needs()) == 0 {
			n++
		}
	}
	return n
}

// overtakes reports whether the part of a backfill takes the only place on a host from another run. One that has
// waited for the lock or for other hosts had that place before.
//
// docs/jobs/locks.md: "Runs are served in the order in which they began to wait".
func (w *world) overtakes(p *part) bool {
	def := &p.of.job.def
	if p.of.backfill == "" || p.attempt > 1 || def.Overlap == job.OverlapAllow || def.Lock != "" || def.MaxParallel > 0 {
		return false
	}
	return slices.ContainsFunc(p.of.job.runs, func(o *modelRun) bool {
		waits := !o.running || w.count(func(q *part) bool { return q.of == o && q.host == p.host && q.attempt == 1 }) > 0
		return waits && o.backfill == "" && len(o.needs()) == 0 && w.held(o) == "" && !w.behind(o)
	})
}

// holdsBackfills reports whether a job begins no further run of a backfill, because that could not start.
//
// docs/jobs/backfill.md: "the next backfill run is dispatched only while a worker has a free slot and no other run of the job waits".
func (w *world) holdsBackfills(j *modelJob) bool {
	for _, r := range j.owed {
		if r.backfill != "" && w.held(r) != "" {
			return true
		}
	}
	return w.crowded(j)
}

// awaitsItsBackfill reports whether the backfill of r has yet to reach it, or has no room for it.
func (w *world) awaitsItsBackfill(r *modelRun) bool {
	return r.backfill != "" && (len(r.job.owed) > 0 || r.backfillIsFull())
}

// backfillIsFull reports whether the backfill of r has as many other runs as it may have at once.
//
// docs/jobs/backfill.md: "At most --parallel (4) are unfinished".
func (r *modelRun) backfillIsFull() bool {
	others := slices.DeleteFunc(slices.Clone(r.job.runs), func(o *modelRun) bool { return o == r || o.backfill != r.backfill })
	return len(others) >= r.parallel
}

// crowded reports whether a further run of a job would have to wait for others.
func (w *world) crowded(j *modelJob) bool {
	limited := j.def.Overlap != job.OverlapAllow || j.def.MaxParallel > 0
	return w.count(func(p *part) bool { return p.of.job == j && (limited || !p.running) }) > 0
}
