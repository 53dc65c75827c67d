package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// ExecutorsCheck is the name of the check for executors whose service is down.
const ExecutorsCheck = "executors"

// checkExecutors returns a problem for each kind of executor, such as containers, whose service is down on live
// workers. It quotes the error of the first worker, unless the caller has a scope.
func checkExecutors(f *Facts) []problem {
	workers, first := map[string][]string{}, map[string]string{}
	for _, w := range f.live(member.RoleWorker) {
		for kind, text := range w.Unhealthy {
			if !f.sees(w.Cluster) {
				break
			}
			if workers[kind] = append(workers[kind], w.ID); first[kind] == "" && !f.Limited {
				first[kind] = ": " + text
			}
		}
	}
	var all []problem
	for _, kind := range slices.Sorted(maps.Keys(workers)) {
		all = append(all, problem{
			fmt.Sprintf("the executor %s is unhealthy and cannot run jobs on %s%s", kind, firstNames(workers[kind]), first[kind]),
			"see docs/runbooks/ExecutorUnhealthy.md",
		})
	}
	return all
}
