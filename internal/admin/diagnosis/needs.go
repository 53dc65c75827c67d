package diagnosis

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// namedInCycle is how many jobs of a cycle a finding names, and maxNeedProblems how many findings
// there are about needs.
const namedInCycle, maxNeedProblems = 20, 20

// checkNeeds returns the problems of the dependencies between jobs: cycles, needs of missing jobs, and too many dependants. Each
// write refuses these, but two edits at the same time or other writers can still bring them about.
func checkNeeds(f *Facts) []problem {
	if f.Graph == nil {
		return nil
	}
	var all []problem
	for _, cycle := range f.Graph.Cycles() {
		first := cycle[0]
		if len(cycle) > namedInCycle {
			cycle = append(cycle[:namedInCycle-2], "…", first)
		}
		all = append(all, problem{"these jobs form a dependency cycle and cannot run: " + strings.Join(cycle, " needs "), f.advise("remove one of these dependencies; %s", advice.Graph{Job: first})})
	}
	for _, name := range f.Graph.Linked() {
		switch dependants := f.Graph.Dependants(name); {
		case f.Graph.Job(name) == nil && f.seesAllJobs(): // a hidden job would look missing
			all = append(all, problem{
				fmt.Sprintf("there is no job %s, which these jobs need: %s", name, firstNames(dependants)), "apply that job, or remove the needs",
			})
		case len(dependants) > job.MaxDependants:
			all = append(all, problem{
				fmt.Sprintf("%d jobs depend on %s, but only the first %d can run", len(dependants), name, job.MaxDependants),
				f.advise("make some of them depend on an intermediate job that needs %s; %s", name, advice.Graph{Job: name}),
			})
		}
	}
	if len(all) > maxNeedProblems {
		rest := problem{fmt.Sprintf("only %d of %d dependency problems are listed", maxNeedProblems, len(all)), "fix these, then check again"}
		return append(all[:maxNeedProblems], rest)
	}
	return all
}

// checkBlockedJobs returns one problem that names the jobs with runs which a dependency blocks, or has caused to be skipped.
func checkBlockedJobs(f *Facts) []problem {
	return f.byProblem(func(j *Job) problem {
		if !j.Blocked {
			return problem{}
		}
		return problem{"these jobs have runs that are blocked or were skipped because of a dependency", "belfry explain JOB; see docs/runbooks/JobsBlocked.md"}
	})
}
