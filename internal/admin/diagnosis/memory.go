package diagnosis

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// MemoryCheck is the name of the check for workers that delay starts because they are short of memory.
const MemoryCheck = "memory"

// checkMemory returns a problem that names the live workers which delay starts because they are short of memory, or nil.
func checkMemory(f *Facts) []problem {
	var workers []string
	for _, w := range f.live(member.RoleWorker) {
		if w.MemoryPressure && f.sees(w.Cluster) {
			workers = append(workers, w.ID)
		}
	}
	// If no worker is left for jobs that are overdue, busy names the memory together with those jobs.
	isEveryWorker := len(workers) == len(f.live(member.RoleWorker))
	hasOverdueJobs := slices.ContainsFunc(f.Jobs, func(j Job) bool { return j.Late })
	reportedWithJobs := isEveryWorker && hasOverdueJobs
	if len(workers) == 0 || reportedWithJobs {
		return nil
	}
	return []problem{{
		fmt.Sprintf("memory is short on %s, so commands start up to a minute late there", firstNames(workers)),
		"free memory, or raise the worker's memory limit; see docs/runbooks/HostMemoryLow.md",
	}}
}
