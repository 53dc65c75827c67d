package health

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// hold holds all jobs, for a deployment or for longer. A healthy job must then run the one due time that has passed.
func (w *world) hold(*facts) {
	since := w.now
	w.drains.start(w.now, time.Time{})
	w.holds.start(w.now, time.Time{})
	for _, f := range w.jobs {
		w.request(f, run.Request{Type: run.RequestHold, Hold: "deploy"})
	}
	w.passUntil(w.now.Add(time.Second + w.upTo(pick(w, w.unit, min(4*w.period+time.Minute, 72*time.Hour)))))
	w.drains.end(w.now)
	w.holds.end(w.now)
	for _, f := range w.jobs {
		w.judgeForgotten(f, since)
		w.request(f, run.Request{Type: run.RequestRelease, Hold: "deploy"})
	}
	w.passUntil(w.now.Add(w.unit / 2))
	for _, f := range w.jobs {
		dues := f.duesAfter(since)
		quick := f.healthy && f.usually+f.sometimes < w.unit
		// docs/operating/pausing.md: "catch_up, start_deadline and needs_timeout decide about the due times".
		if !quick || len(dues) != 1 || !w.holds.at(dues[0]) || f.def.CatchUp.Policy == job.CatchUpNone {
			continue
		}
		// docs/runbooks/ClockJumped.md: "If jobs still wait, run belfry clock accept".
		mayAwaitOperator := len(f.passedEarly) > 0 && len(f.pauses) > 0
		// docs/reference/admission.md: "a due time is skipped only for a run that was in its way when it was due".
		overlaps := f.any(func(c *command) bool { return c.started.Before(since) && c.ended.After(dues[0]) }) // a run that was caught up
		owed := f.owes(dues[0], w.now) && !mayAwaitOperator && !overlaps && w.now.Sub(dues[0]) < f.def.CatchUp.Window
		w.must(!owed || f.firstOf(dues[0]) != nil, f, "a short hold has lost its due time")
	}
}

// judgeForgotten requires that the targets of late know of a hold that has lasted for an hour.
func (w *world) judgeForgotten(f *facts, since time.Time) {
	for i := range f.def.Notify {
		rule := &f.def.Notify[i]
		forgotten := wants(rule, job.WhenLate) && w.now.Sub(since) > max(time.Hour, rule.LateAfter)
		told := f.got(rule.To[0], func(n sentNotice) bool { return n.When == job.WhenLate && n.At.After(since) })
		// docs/reference/notices.md: "a rule sends at most one notice an hour for each word in its when".
		// docs/operating/pausing.md: "Its notices are listed as muted".
		w.must(!forgotten || told || rule.Every > 0 || f.mutes.at(w.now), f, "%s is not told of the hold", rule.To[0])
	}
}

// mayBeForgotten reports whether the present hold has lasted for an hour, or may have cost a due time.
//
// docs/operating/pausing.md: "After an hour, or once it has cost a due time".
func (w *world) mayBeForgotten(f *facts) bool {
	since := w.holds[len(w.holds)-1].from
	worked := instant.Earliest(f.lastEnd((*command).succeeded), since) // a slow run may end during the hold
	waiting := len(f.duesAfter(worked.Add(-w.unit)))
	mayHaveLost := !f.healthy || waiting > 1 || f.def.CatchUp.Policy == job.CatchUpNone
	return w.now.Sub(since) >= time.Hour || mayHaveLost
}
