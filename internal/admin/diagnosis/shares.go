package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// SharesCheck is the name of the check for jobs whose runs are stuck in their slots, or print more than a worker stores.
const SharesCheck = "shares of jobs"

// checkShares returns a problem for each job that takes more than its share of a worker: its runs are stuck in their slots,
// or print more than the worker stores. Members has only the jobs that the caller may see.
func checkShares(f *Facts) []problem {
	all, talkers := checkStuckRuns(f), map[string][]string{}
	for _, w := range f.live(member.RoleWorker) {
		for _, name := range w.OverBudget {
			talkers[name] = append(talkers[name], w.ID)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(talkers)) {
		all = append(all, problem{
			fmt.Sprintf("job %q prints more than its hourly budget on %s, so its runs keep only their last lines", name, firstNames(talkers[name])),
			"make the job print less, or raise --output-budget of those workers",
		})
	}
	return all
}

// checkStuckRuns returns a problem for each job of which workers report runs that seem stuck.
// It adds up the runs of all workers, and names the oldest.
func checkStuckRuns(f *Facts) (all []problem) {
	jobs, workers := map[string]member.StuckJob{}, map[string][]string{}
	for _, w := range f.live(member.RoleWorker) {
		for _, stuck := range slices.Concat(w.Runs.Stuck, w.Retries.Stuck, w.Heavy.Stuck, w.Calls.Stuck) {
			sum := jobs[stuck.Job]
			sum.Runs += stuck.Runs
			if stuck.Age >= sum.Age {
				sum.Oldest, sum.Age = stuck.Oldest, stuck.Age
			}
			jobs[stuck.Job] = sum
			workers[stuck.Job] = slices.Compact(append(workers[stuck.Job], w.ID))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		sum, where := jobs[name], firstNames(workers[name])
		age := (time.Duration(sum.Age) * time.Millisecond).Truncate(time.Second)
		what := fmt.Sprintf("job %q has %d runs that seem stuck on %s. The oldest is %s, which started %s ago", name, sum.Runs, where, sum.Oldest, age)
		if sum.Runs == 1 {
			what = fmt.Sprintf("job %q has a run that seems stuck on %s. That is %s, which started %s ago", name, where, sum.Oldest, age)
		}
		all = append(all, problem{what, f.advise(
			`check what the job waits for. To end its runs, run "%s" and "%s", and cancel those in progress. A timeout would end them by itself`,
			advice.Pause{Job: name}, advice.CancelWaiting{Job: name})})
	}
	return all
}
