package outcome

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
)

// samePauseWithin is the longest gap between two jobs of one bulk pause. Its requests are sent one by one.
const samePauseWithin = 5 * time.Second

// PausedJobs are jobs that were paused together.
type PausedJobs struct {
	Pause *jobs.Pause // of the last of them
	Jobs  []string
}

// OwnPauses returns the pauses that a resume of several jobs should leave, unless the user includes
// them: all except the one that the resume is meant to undo, such as that of a deployment.
//
// Records do not say which pause that is. It is taken to be the newest, if several jobs share it,
// and otherwise the newest without a reason. So a pause of one job with a reason is always left.
func OwnPauses(jobs []jobs.JobStatus) []PausedJobs {
	groups := groupPauses(jobs)
	for i, g := range groups {
		newestAndShared := i == 0 && len(g.Jobs) > 1
		byPerson := g.Pause.AfterFailures == 0
		seemsMeant := newestAndShared || g.Pause.Reason == ""
		if byPerson && seemsMeant {
			return slices.Delete(groups, i, i+1)
		}
	}
	return groups
}

// groupPauses groups paused jobs by the command that has probably paused them, the newest first. It leaves
// out jobs that are paused in their definitions, which a resume cannot change.
func groupPauses(statuses []jobs.JobStatus) (groups []PausedJobs) {
	paused := slices.DeleteFunc(slices.Clone(statuses), func(j jobs.JobStatus) bool { return j.Pause == nil || j.Pause.InDefinition })
	slices.SortStableFunc(paused, func(a, b jobs.JobStatus) int { return b.Pause.At.Compare(a.Pause.At) })
	var previous *jobs.Pause
	for i := range paused {
		p := paused[i].Pause
		if previous == nil || !pausedTogether(previous, p) {
			groups = append(groups, PausedJobs{Pause: p})
		}
		last := &groups[len(groups)-1]
		last.Jobs = append(last.Jobs, paused[i].Job.Job.Name)
		previous = p
	}
	return groups
}

// pausedTogether reports whether the pauses of two jobs seem to come from one command: they
// have the same author and reason, and are a few seconds apart.
func pausedTogether(newer, older *jobs.Pause) bool {
	sameNote := newer.By == older.By && newer.Reason == older.Reason && newer.AfterFailures == older.AfterFailures
	return sameNote && newer.At.Sub(older.At) <= samePauseWithin
}
