package wallclock

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// latestShown returns the latest time that the shard's clock has shown while it decided about a job.
func latestShown(st *jobstate.JobState) time.Time {
	latest := st.Through
	for i := range st.Recent {
		latest = instant.Latest(latest, st.Recent[i].EndedAt)
	}
	for i := range st.Active {
		latest = instant.Latest(latest, st.Active[i].Started)
	}
	if w := st.Watch; w != nil {
		latest = instant.Latest(latest, instant.Latest(w.Since, w.NoSuccess))
	}
	return latest
}

// forgetWrongTimes removes the times of a clock that was ahead from the job's health. They would hide its problems until then.
func forgetWrongTimes(st *jobstate.JobState, now time.Time) {
	limit := func(instants ...*time.Time) {
		for _, t := range instants {
			*t = instant.Earliest(*t, now.UTC())
		}
	}
	st.Owed, st.Stall = nil, nil
	limit(&st.Clock.CaughtUp)
	for i := range st.Recent {
		r := &st.Recent[i]
		if r.EndedAt.After(Horizon(now)) { // its duration may include the jump
			r.Took = 0
		}
		limit(&r.EndedAt)
	}
	for i := range st.Active {
		limit(&st.Active[i].Started)
	}
	for _, name := range st.Roster.Expected() {
		st.ChangeHost(name, func(h *jobstate.Host) { limit(&h.Down, &h.LastSuccess, &h.Starved) })
	}
	if l := st.Links; l != nil {
		l.Passed, l.Postponed = jobstate.Passed{}, jobstate.Postponed{}
		l.Resend()
	}
	w := st.Watch
	if w == nil {
		return
	}
	limit(&w.Since, &w.Success, &w.ExpectFrom, &w.DoneByFrom, &w.NothingOwed, &w.FailingSince)
	for _, missed := range []*time.Time{&w.NotDone, &w.NoSuccess} {
		if missed.After(now) {
			*missed = time.Time{}
		}
	}
	for i := range w.Held {
		limit(&w.Held[i].At)
	}
	for i := range w.Stops {
		limit(&w.Stops[i].From, &w.Stops[i].To)
	}
	w.Skips, w.SkipsFrom = 0, time.Time{}
	w.Overdue = slices.DeleteFunc(w.Overdue, func(d jobstate.Deadline) bool { return d.Until.After(now) })
	w.Excused = slices.DeleteFunc(w.Excused, func(r run.Range) bool { return r.From.After(now) })
	for i := range w.Excused {
		limit(&w.Excused[i].To)
	}
	if w.SuccessDue.After(now) {
		w.SuccessDue = instant.Sooner(jobstate.NewestSuccess(st.Recent), now.UTC())
	}
}

// restoreDeadlines undoes forgetWrongTimes after a wrong step back, or the deadlines would seem to have passed long ago. w may be nil.
func restoreDeadlines(w *jobstate.Watch, seen *Evidence) {
	if w == nil {
		return
	}
	steppedTo := seen.BackFrom.Add(seen.Ahead.From.Sub(seen.Ahead.To))
	for _, t := range []*time.Time{&w.Since, &w.Success, &w.ExpectFrom, &w.DoneByFrom} {
		if Horizon(*t).After(steppedTo) {
			*t = instant.Latest(*t, seen.BackFrom)
		}
	}
}
