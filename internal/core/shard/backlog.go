package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// stopScheduled stops the scheduled runs of a paused job that have not started. Those whose time
// has not come only return to the shard, because the job may be resumed before then.
func (s *Shard) stopScheduled(j *shardJob, now time.Time) {
	s.skipAllWaiting(j, run.ReasonPaused, func(w *jobstate.Waiting) bool { return scheduledBy(w.Trigger, w.Due, now) }, now)
	for _, d := range slices.Clone(j.st.Deferred) {
		if scheduledBy(d.Trigger, d.Due, now) {
			s.skipRun(j, d, run.ReasonPaused, now)
			j.st.Undefer(d.ID)
		}
	}
	s.recallAll(j, run.ReasonPaused, now)
	s.beginDeferred(j, now)
}

// scheduledBy reports whether the schedule has made a run due by now.
func scheduledBy(trigger run.Trigger, due, now time.Time) bool {
	return !trigger.Manual() && !due.After(now)
}
