package diagnosis

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

const expectedCheck = "hosts and locks"

// HostsDown returns the hosts that are down and that a job expects which is not paused, sorted.
func (f *Facts) HostsDown() (names []string) {
	for i := range f.Jobs {
		if !f.Jobs[i].Paused {
			names = append(names, f.Jobs[i].hostsDown()...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (f *Facts) hosts() []problem {
	return f.byProblem(func(j *Job) problem {
		switch down := j.hostsDown(); {
		case j.Paused || len(down) == 0:
			return problem{}
		case len(down) == 1:
			return problem{"host " + down[0] + " is down, and misses these jobs", "start its worker, or if it is gone for good: belfry host remove " + down[0]}
		}
		return problem{
			"the hosts " + ledger.HostList(j.hostsDown()) + " are down, and miss these jobs",
			"start their workers, or for each that is gone for good: belfry host remove NAME",
		}
	})
}

func (j *Job) hostsDown() []string { return (&jobstate.Roster{Hosts: j.Hosts}).Down() }

// Partial returns the number of jobs that fail on a host, or whose turn does not come.
func (f *Facts) Partial() (n int) {
	for i := range f.Jobs {
		if f.Jobs[i].failedHosts().what+f.Jobs[i].starvation().what != "" {
			n++
		}
	}
	return n
}

func (j *Job) hostsWhere(is func(*jobstate.Host) bool) (names []string) {
	for i := range j.Hosts {
		if h := &j.Hosts[i]; h.Removed.IsZero() && is(h) && !j.Paused {
			names = append(names, h.Name)
		}
	}
	return names
}

func (j *Job) failedHosts() problem {
	if names := j.hostsWhere(func(h *jobstate.Host) bool { return h.Failed }); len(names) > 0 {
		return problem{"the last run of these jobs failed on " + ledger.HostList(names), "belfry logs JOB --host " + names[0] + ", and then belfry dead requeue JOB"}
	}
	return problem{}
}

func (j *Job) starvation() problem {
	const remedy = "a later start_deadline, another overlap policy, or a higher max_parallel or more permits"
	if names := j.hostsWhere(func(h *jobstate.Host) bool { return !h.Starved.IsZero() }); len(names) > 0 {
		return problem{"the turn of " + ledger.HostList(names) + " did not come in time for these jobs", remedy}
	}
	if j.Starved && j.Lock != "" && !j.Paused {
		return problem{"these jobs were skipped while they waited for the lock " + j.Lock, "a later start_deadline, more permits, or a timeout for the holder"}
	}
	return problem{}
}
