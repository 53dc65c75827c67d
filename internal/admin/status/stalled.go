package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// StalledCheck is the Check of the problems about stalled jobs.
const StalledCheck = "stalled jobs"

// stalls finds what the first stalled jobs are waiting behind.
type stalls struct {
	defs  map[string]*job.Job
	byJob map[string]*jobstate.Stall
	locks []states.Lock
}

// addStalled groups the stalled jobs of a status by the job that holds them up, and adds a problem for each of the
// first causes. So one hanging run gives one problem, however many jobs wait behind it.
func addStalled(v *Survey, s *Status) {
	all := stalls{defs: map[string]*job.Job{}, byJob: map[string]*jobstate.Stall{}, locks: v.Locks}
	for i := range v.jobs {
		if j := &v.jobs[i]; j.Stall != nil && len(all.byJob) < jobs.MaxStalled {
			all.byJob[j.Job.Job.Name] = j.Stall
			all.defs[j.Job.Job.Name] = &j.Job.Job
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all.byJob)) {
		cause, id := all.causeOf(name)
		since := all.byJob[name].Since
		i := slices.IndexFunc(s.Stalled, func(g StalledJobs) bool { return g.Cause == cause })
		if i < 0 {
			i = len(s.Stalled)
			s.Stalled = append(s.Stalled, StalledJobs{Cause: cause, Since: since})
		}
		group := &s.Stalled[i]
		group.Jobs = append(group.Jobs, name)
		group.Run, group.Since = cmp.Or(group.Run, id), instant.Earliest(group.Since, since)
	}
	for i := range s.Stalled[:min(len(s.Stalled), jobs.MaxTroubled)] {
		problem, remedy := all.describe(&s.Stalled[i])
		s.Problems = append(s.Problems, Problem{Check: StalledCheck, Problem: problem, Remedy: remedy.Text})
		s.Actions.Add(remedy)
	}
}

// causeOf follows the dependencies and locks that a stalled job waits for, up to the job that waits for no
// other or is not stalled itself. It returns that job, and its run that is in the way.
func (all stalls) causeOf(name string) (cause string, id run.ID) {
	for range len(all.byJob) { // they may wait for each other
		stall := all.byJob[name]
		if stall == nil {
			break
		}
		next, nextRun := all.behind(stall)
		if next == "" || next == name {
			return name, stall.Run
		}
		name, id = next, nextRun
	}
	return name, id
}

// behind returns the job that a stalled one directly waits for, as the holder of its lock or as its
// dependency, and that job's run if it is known. It returns "" if there is none.
func (all stalls) behind(stall *jobstate.Stall) (string, run.ID) {
	lock, awaitsLock := stall.Lock()
	for _, l := range all.locks {
		if awaitsLock && l.Name == lock && len(l.Holders) > 0 {
			return l.Holders[0].Job, l.Holders[0].Run
		}
	}
	return stall.Dependency, stall.DependencyRun
}

// describe returns the problem and the remedy for a group of stalled jobs: what is wrong
// with the job that causes it, and which jobs wait behind that.
func (all stalls) describe(g *StalledJobs) (problem string, remedy advice.Advice) {
	behind := slices.DeleteFunc(slices.Clone(g.Jobs), func(name string) bool { return name == g.Cause })
	areStalled := run.JobList(behind) + " are stalled"
	if len(behind) == 1 {
		areStalled = behind[0] + " is stalled"
	}
	own, id := all.byJob[g.Cause], string(g.Run)
	switch {
	case own != nil && len(behind) == 0:
		return fmt.Sprintf("%s is stalled: %s", g.Cause, jobs.StallText(own)), jobs.StallRemedy(all.defs[g.Cause], own)
	case own != nil:
		return fmt.Sprintf("%s is stalled: %s. %s behind it", g.Cause, jobs.StallText(own), areStalled), jobs.StallRemedy(all.defs[g.Cause], own)
	case id == "":
		return fmt.Sprintf("%s because of the dependency %s", areStalled, g.Cause), advice.Format(`see what happened with "belfry explain %s"`, g.Cause)
	}
	remedy = advice.Format(`look at that run with "%s". If it hangs, stop it with "%s"`, advice.Explain{Run: id}, advice.Cancel{Run: id})
	return fmt.Sprintf("%s behind run %.8s of %s, which has not finished", areStalled, id, g.Cause), remedy
}

// StalledJobs are the jobs that one cause keeps from doing their work.
type StalledJobs struct {
	Cause string    `json:"cause" doc:"The job that is in the way. It need not be stalled itself."`
	Run   run.ID    `json:"run,omitempty" doc:"The run of that job that is in the way, if there is one."`
	Since time.Time `json:"since" doc:"The first due time whose work is not done."`
	Jobs  []string  `json:"jobs"`
}
