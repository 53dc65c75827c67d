package diagnosis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

const expectedCheck = "hosts and locks"

// HostsDown returns the sorted names of the hosts that are down although a job should
// run on them. Paused jobs and drained hosts do not count.
func (f *Facts) HostsDown() (names []string) {
	for i := range f.Jobs {
		if !f.Jobs[i].Paused {
			names = append(names, f.hostsDown(&f.Jobs[i])...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkHosts returns the problems of jobs that run on every host, and of whose hosts some are down.
func checkHosts(f *Facts) []problem {
	return f.byProblem(func(j *Job) problem {
		switch down := f.hostsDown(j); {
		case j.Paused || len(down) == 0:
			return problem{}
		case len(down) == 1:
			return problem{"host " + down[0] + " is down, so these jobs do not run there", f.advise("start its worker, or if it is gone for good: %s", advice.RemoveHost{Host: down[0]})}
		}
		return problem{
			"the hosts " + ledger.HostList(f.hostsDown(j)) + " are down, so these jobs do not run there",
			f.advise("start their workers, or for each that is gone for good: %s", advice.RemoveHost{}),
		}
	})
}

// Partial counts the jobs whose last run failed on a host, or was skipped while it waited for other hosts
// or a lock. They may not count as failing, but part of their work is not done.
func (f *Facts) Partial() (n int) {
	for i := range f.Jobs {
		if f.failedHosts(&f.Jobs[i]).what+f.Jobs[i].starvation().what != "" {
			n++
		}
	}
	return n
}

// hostsWhere returns the names of the job's hosts that meet a condition,
// without removed ones. It returns none for a paused job.
func (j *Job) hostsWhere(is func(*jobstate.Host) bool) (names []string) {
	for i := range j.Hosts {
		if h := &j.Hosts[i]; h.Removed.IsZero() && is(h) && !j.Paused {
			names = append(names, h.Name)
		}
	}
	return names
}

// failedHosts returns the problem of a job whose last run failed on some of its hosts, or the zero problem.
func (f *Facts) failedHosts(j *Job) problem {
	if names := j.hostsWhere(func(h *jobstate.Host) bool { return h.Failed }); len(names) > 0 {
		return problem{"the last run of these jobs failed on " + ledger.HostList(names), f.advise("belfry logs JOB --host %s, and then %s", terminal.ShellWords(names[0]), advice.Requeue{})}
	}
	return problem{}
}

// starvation returns the problem of a job whose run was skipped because its turn on
// a host or at a lock never came, or the zero problem.
func (j *Job) starvation() problem {
	const remedy = "raise start_deadline, max_parallel or the lock's permits, or change overlap"
	if names := j.hostsWhere(func(h *jobstate.Host) bool { return !h.Starved.IsZero() }); len(names) > 0 {
		return problem{"these jobs were skipped on " + ledger.HostList(names) + " while they waited for other hosts or a lock", remedy}
	}
	if j.Starved && j.Lock != "" && !j.Paused {
		return problem{"these jobs were skipped while they waited for the lock " + j.Lock, "let them wait longer (start_deadline), let more runs share the lock (locks), or set a timeout on the job that holds it"}
	}
	return problem{}
}

// startHosts takes the place of "belfry worker", which would run the jobs of hosts wherever it is typed.
const startHosts = "start the worker on each host that is down, or add a host; see %s"

// startWorker returns the remedy for a cluster without a live worker, or for any cluster if the name is "". For a cluster of
// joined hosts it does not advise "belfry worker", which would run their jobs wherever it is typed.
func (f *Facts) startWorker(cluster string) string {
	if of := f.Members.HostClusters; slices.Contains(of, cluster) || cluster == "" && len(of) > 0 {
		return f.advise(startHosts, advice.ListHosts{})
	}
	return "belfry worker --cluster " + cmp.Or(cluster, "NAME")
}

// lostItsHosts reports whether the job is limited to named hosts, and all of those were removed, so that it can never run.
func (j *Job) lostItsHosts() bool {
	return len(j.OnlyHosts) > 0 && len(j.Hosts) > 0 && len((&jobstate.Roster{Hosts: j.Hosts}).Expected()) == 0
}

// UnknownRun is a started run whose host is silent. Lock is the lock of which it has a permit, or empty.
type UnknownRun struct {
	ID   run.ID `json:"run"`
	Host string `json:"host"`
	Lock string `json:"lock,omitempty"`
	// Incarnation is that of the worker that holds the run.
	Incarnation int64 `json:"incarnation,omitzero"`
}

// UnknownRuns returns those of a job's unfinished runs that have started on a host which no longer
// sends heartbeats. Nobody knows whether their commands are still running.
func UnknownRuns(active []jobstate.Active) (all []UnknownRun) {
	for i := range active {
		if a := &active[i]; !a.Silent.IsZero() {
			r := UnknownRun{ID: a.ID, Host: cmp.Or(a.Host, a.PinnedTo), Incarnation: a.Incarnation}
			if a.Permit != nil {
				r.Lock = a.Permit.Lock
			}
			all = append(all, r)
		}
	}
	return all
}

// checkUnknownRuns returns a problem for each silent host with started runs, and a separate one for those that hold a
// lock. Such runs stay unfinished until the host returns or somebody cancels them.
func checkUnknownRuns(f *Facts) []problem {
	runs := map[problem][]string{}
	for i := range f.Jobs {
		for _, r := range f.Jobs[i].Unknown {
			p := problem{"host " + r.Host + " is not responding, so the state of these runs is unknown", f.advise("bring the host back, or if you are sure that the command has ended: %s", advice.Cancel{})}
			if f.replaced(r) {
				p = problem{"another worker has replaced host " + r.Host + ", so the state of these runs is unknown", f.advise("make sure that the command has ended on the old worker, and then: %s", advice.Cancel{})}
			}
			if r.Lock != "" {
				p.what += ", and they still hold the lock " + r.Lock
			}
			runs[p] = append(runs[p], fmt.Sprintf("%s (run %.8s)", f.Jobs[i].Name, r.ID))
		}
	}
	return withNames(runs)
}

// replaced reports whether a run that holds a lock was started by an earlier worker process than the one that now
// has its host's name. The host then looks alive, but the old command may still be running.
func (f *Facts) replaced(r UnknownRun) bool {
	return r.Lock != "" && slices.ContainsFunc(f.live(member.RoleWorker), func(w member.Listed) bool {
		return w.ID == r.Host && w.Incarnation > r.Incarnation
	})
}
