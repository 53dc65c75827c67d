package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// DaemonsCheck is the name of the check for jobs whose daemons pile up.
const DaemonsCheck = "daemons of jobs"

// checkDaemons returns a problem for each job of which workers report that. It adds up the runs of all workers.
func checkDaemons(f *Facts) (all []problem) {
	jobs, workers := map[string]member.JobDaemons{}, map[string][]string{}
	for _, w := range f.live(member.RoleWorker) {
		for _, daemons := range w.Daemons {
			daemons.Runs += jobs[daemons.Job].Runs
			jobs[daemons.Job] = daemons
			workers[daemons.Job] = append(workers[daemons.Job], w.ID)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		all = append(all, problem{
			fmt.Sprintf("job %q has left daemons from %d runs on %s (%s)", name, jobs[name].Runs, firstNames(workers[name]), jobs[name].Programs),
			fmt.Sprintf("stop them, and let the job end its daemons or set linger: false. Without linger: true, a worker stops new ones after %d runs", run.MaxDaemonRuns),
		})
	}
	return all
}
