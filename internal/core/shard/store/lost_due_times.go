package store

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A job's state has all that its health depends on, however long ago that happened. So a reader of
// the states and a server's history come to the same result.

// maxLost is how many entries Links.Lost has. Beyond that, the oldest ones are joined, and
// counted up to maxJoined.
const maxLost, maxJoined = 32, jobstate.MaxLostCount

// recordLost updates the lost due times of j, which has links, before its results are.
func (j *Job) recordLost(ev *run.Event) {
	l := j.State.Links
	state, _ := ev.Final()
	switch {
	case ev.Run == "" || ev.Trigger == run.TriggerManual:
	case ev.State == run.StateSkipped && run.LostToNeeds(ev.Reason, ev.Need):
		isDueTime := !ev.Trigger.Manual() || j.WasDue(ev.Due)
		if isDueTime && j.lacks(ev) {
			j.lose(ev)
		}
	case len(l.Lost) == 0:
	case ev.Type == run.EventDiscarded:
		l.Lost = l.Lost[slices.IndexFunc(l.Lost, func(lost jobstate.Lost) bool { return lost.Run == ev.Run })+1:]
	case (state == run.StateSucceeded || ev.Type == run.EventMarked) && j.lacks(ev):
		l.Regain(ev.Due)
	}
	if len(l.Lost) == 0 {
		l.Lost = nil
	}
}

// lacks reports whether the run of ev counts for its due time, and that has not succeeded before.
func (j *Job) lacks(ev *run.Event) bool {
	e := j.State.Links.Results.Find(ev.Due)
	return (e == nil || !e.Succeeded()) && !ev.OtherParams
}

func (j *Job) lose(ev *run.Event) {
	l, lost := j.State.Links, jobstate.Lost{Run: ev.Run, Due: ev.Due.UTC()}
	if n := ev.Need; n != nil && l.Follows && n.Job == l.Needs[0].Job && !ev.Trigger.Manual() {
		lost.Routine = needs.Superseded(cmp.Or(n.Cause, n.Reason))
	}
	caughtUp := func(r jobstate.Summary) bool { return r.State == run.StateSucceeded && r.Due.After(lost.Due) }
	if lost.Routine && slices.ContainsFunc(j.State.Recent, caughtUp) || slices.ContainsFunc(l.Lost, func(o jobstate.Lost) bool { return o.Covers(lost.Due) }) {
		return
	}
	at, _ := slices.BinarySearchFunc(l.Lost, lost, func(a, b jobstate.Lost) int { return a.Due.Compare(b.Due) })
	l.Lost = slices.Insert(slices.Clone(l.Lost), at, lost)
	if len(l.Lost) <= maxLost {
		return
	}
	i := 0
	for i < maxLost && l.Lost[i].Routine != l.Lost[i+1].Routine {
		i++
	}
	i %= maxLost // the first two if no neighbours are alike
	old, next := l.Lost[i], &l.Lost[i+1]
	next.From, next.Earlier, next.Routine = old.First(), min(next.Earlier+old.Earlier+1, maxJoined), next.Routine && old.Routine
	l.Lost = slices.Delete(l.Lost, i, i+1)
}
