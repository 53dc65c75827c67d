package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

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
		case a.Begun() || a.Cancel != "":
		case a.Attempt > 1: // also during its backoff
			add(a.ID, a.Trigger, now, false)
		default:
			add(a.ID, a.Trigger, a.NotBefore, TakenBack(a, run.ReasonPaused, now))
		}
	}
	return all
}

// TakenBack reports whether a change of the job affects a. An edit recalls runs
// that are not due yet, a pause the scheduled runs that have not started, and a
// deletion all that have not started.
func TakenBack(a *Active, reason string, now time.Time) bool {
	switch {
	case a.Begun() || a.Cancel != "":
		return false
	case reason == run.ReasonDeleted:
		return true
	case reason == run.ReasonPaused:
		// After any other recall, the shard looks at the pause before it dispatches the run again.
		return a.Attempt == 1 && !a.Trigger.Manual() && (a.Recall == "" || DispatchesAgain(a.Recall))
	}
	return a.Attempt == 1 && a.Trigger == run.TriggerSchedule && a.Due.After(now) && !a.IsChild()
}

// DispatchesAgain reports whether a run that was asked back for that reason is dispatched
// again.
func DispatchesAgain(reason string) bool {
	return reason == run.ReasonUnclaimed || reason == run.ReasonNoWorker
}
