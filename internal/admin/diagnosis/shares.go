package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// SharesCheck is the name of the check for jobs that want more slots or output than a worker gives to one job.
const SharesCheck = "shares of jobs"

// shares finds the jobs that have reached their share. The other jobs still run. Members has only the jobs that the caller may see.
func (f *Facts) shares() (all []problem) {
	slots, talkers := map[string]member.LimitedJob{}, map[string][]string{}
	for _, w := range f.live(member.RoleWorker) {
		for _, limited := range slices.Concat(w.Runs.Limited, w.Retries.Limited, w.Heavy.Limited, w.Calls.Limited) {
			sum := slots[limited.Job]
			slots[limited.Job] = member.LimitedJob{Running: sum.Running + limited.Running, Overdue: sum.Overdue + limited.Overdue}
		}
		for _, name := range w.OverBudget {
			talkers[name] = append(talkers[name], w.ID)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(slots)) {
		if sum := slots[name]; sum.Overdue > 0 {
			all = append(all, problem{
				fmt.Sprintf("job %q has reached its share of the slots, with %d running and %d waiting. The other slots are reserved for other jobs", name, sum.Running, sum.Overdue),
				f.advise(`if its runs hang, run "%s" and "%s", cancel them, and give the job a timeout. If it needs more slots, give it max_parallel`,
					advice.Pause{Job: name}, advice.CancelWaiting{Job: name}),
			})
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
