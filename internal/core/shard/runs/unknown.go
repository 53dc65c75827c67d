package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// GiveUpUnknown ends the runs of j that may have started in events that are lost, and returns their number. If only
// reports are lost, those are the runs that had left the shard.
func (rs *Runs) GiveUpUnknown(j *store.Job, onlyReports bool, now time.Time) (runs int) {
	st := j.State
	for _, id := range store.Unfinished(st, func(a *jobstate.Active) bool { return !onlyReports || !a.Phase.InShard() }) {
		rs.store.Write(j)
		a := st.Find(id)
		if !a.IsChild() {
			runs++
			noteUnknown(j, a)
		}
		if a.FanOut != nil { // it ends with its last child
			a.MarkRecalled(run.ReasonEventsLost, true)
			continue
		}
		rs.endUnknown(j, a, now)
	}
	if onlyReports {
		return runs
	}
	for len(st.Deferred) > 0 {
		runs++
		a := st.Insert(*new(rs.TakeOut(j, st.Deferred[0].ID)).AsActive())
		noteUnknown(j, a)
		rs.endUnknown(j, a, now)
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		noteUnknown(j, new(st.Links.Waiting[i].Released()).AsActive())
	}
	rs.SkipAllWaiting(j, run.ReasonEventsLost, func(*jobstate.Waiting) bool { return true }, now)
	return runs
}

// noteUnknown keeps a, which is about to be given up, for the notices that follow the loading of the definitions.
func noteUnknown(j *store.Job, a *jobstate.Active) {
	if !j.State.Watches(a) {
		return
	}
	onlyDueTime := a.Phase.InShard() && !a.IsRetry() && !a.Trigger.Manual()
	j.State.Watch.NoteUnknown(func(u *jobstate.UnknownWork) {
		switch {
		case onlyDueTime:
			u.Waiting, u.FirstWaiting = u.Waiting+1, instant.Sooner(u.FirstWaiting, a.Due).UTC()
		case len(u.Runs) < jobstate.MaxSent:
			u.Runs = append(u.Runs, jobstate.UnknownRun{ID: a.ID, Due: a.Due.UTC(), Trigger: a.Trigger, Attempt: a.Attempt, TimerKey: a.Override.Timer()})
		}
	})
}

func (rs *Runs) endUnknown(j *store.Job, a *jobstate.Active, now time.Time) {
	rs.store.Write(j)
	if !a.Phase.InShard() { // its queue or its worker may still have it
		rs.store.TellWorkers(run.Control{
			Type: run.ControlRecall, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: run.ReasonEventsLost,
		})
	}
	if a.Override.Timer() != "" { // no backfill could make up for it
		rs.giveUp(j, a, nil, run.ReasonMayHaveFired, now)
		return
	}
	rs.End(j, a, run.Event{State: run.StateCancelled, Reason: run.ReasonEventsLost}, now)
}
