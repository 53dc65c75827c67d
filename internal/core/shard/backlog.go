package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// stopScheduled stops the scheduled runs of a paused job that have not started. Those whose time
// has not come only return to the shard, because the job may be resumed before then.
func (s *Shard) stopScheduled(j *shardJob, now time.Time) {
	s.skipAllWaiting(j, run.ReasonPaused, func(w *Waiting) bool { return scheduledBy(w.Trigger, w.Due, now) }, now)
	for _, d := range slices.Clone(j.st.Deferred) {
		if scheduledBy(d.Trigger, d.Due, now) {
			s.skipRun(j, d, run.ReasonPaused, now)
			j.st.undefer(d.ID)
		}
	}
	s.recallAll(j, run.ReasonPaused, now)
	s.beginDeferred(j, now)
}

// scheduledBy reports whether the schedule has made a run due by now.
func scheduledBy(trigger run.Trigger, due, now time.Time) bool {
	return !trigger.Manual() && !due.After(now)
}

// Unstarted is a run of a job's backlog.
type Unstarted struct {
	ID run.ID
	// Pausable says that a pause would stop it.
	Pausable bool
}

// Backlog returns the runs that wait for an attempt, without those that are only staged ahead, and
// without those of backfills, which would replace them. If they are cancelled in this order, none
// is dispatched in place of another.
func (st *JobState) Backlog(now time.Time) []Unstarted {
	var all []Unstarted
	add := func(id run.ID, trigger run.Trigger, start time.Time, pausable bool) {
		if trigger != run.TriggerBackfill && (trigger.Manual() || !start.After(now)) {
			all = append(all, Unstarted{id, pausable})
		}
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		w := &st.Links.Waiting[i]
		add(w.ID, w.Trigger, w.Due, !w.Trigger.Manual())
	}
	for _, d := range st.Deferred {
		add(d.ID, d.Trigger, d.Due, !d.Trigger.Manual())
	}
	for i := range st.Active {
		switch a := &st.Active[i]; {
		case a.begun() || a.Cancel != "":
		case a.Attempt > 1: // also during its backoff
			add(a.ID, a.Trigger, now, false)
		default:
			add(a.ID, a.Trigger, a.NotBefore, takenBack(a, run.ReasonPaused, now))
		}
	}
	return all
}
