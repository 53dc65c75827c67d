package wallclock

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// latestShown returns the latest time that the shard's clock has shown while it decided about a job.
func latestShown(st *jobstate.JobState) time.Time {
	latest := instant.Latest(st.Through, st.Continued)
	for i := range st.Held {
		latest = instant.Latest(latest, st.Held[i].Since)
	}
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

// restoreDeadlines undoes JobState.ForgetWrongTimes after a wrong step back, or the deadlines would seem to have passed long ago. w may be nil.
func restoreDeadlines(w *jobstate.Watch, seen *Evidence) {
	if w == nil {
		return
	}
	steppedTo := seen.BackFrom.Add(seen.Ahead.From.Sub(seen.Ahead.To))
	// After two steps back, the clock may have returned from only one. A later time would be corrected again in each Step.
	restored := instant.Earliest(seen.BackFrom, seen.Ahead.To)
	for _, t := range []*time.Time{&w.Since, &w.Success, &w.ExpectFrom, &w.DoneByFrom} {
		if Horizon(*t).After(steppedTo) {
			*t = instant.Latest(*t, restored)
		}
	}
}
