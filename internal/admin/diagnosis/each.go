package diagnosis

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/ledger"
)

const expectedCheck = "expected hosts"

// HostsDown returns the hosts that are down and that a job expects which is not paused, sorted.
func (f *Facts) HostsDown() (names []string) {
	for i := range f.Jobs {
		if !f.Jobs[i].Paused {
			names = append(names, f.Jobs[i].HostsDown...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (f *Facts) hosts() []problem {
	return f.byProblem(func(j *Job) problem {
		switch down := j.HostsDown; {
		case j.Paused || len(down) == 0:
			return problem{}
		case len(down) == 1:
			return problem{"host " + down[0] + " is down, and misses these jobs", "start its worker, or if it is gone for good: belfry host remove " + down[0]}
		}
		return problem{
			"the hosts " + ledger.HostList(j.HostsDown) + " are down, and miss these jobs",
			"start their workers, or for each that is gone for good: belfry host remove NAME",
		}
	})
}
