package runs

import (
	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// queueRoom returns how many more due times fit into the queue of j. With catch_up: all, a long outage or hold leaves more due times
// than a queue has room for. The others wait in the schedule, and catch_up decides about each when its turn comes.
func (rs *Runs) queueRoom(j *store.Job) int {
	if j.Def == nil || !admission.KeepsAllDueTimes(j.Def) || j.Paused() {
		return MaxBurst
	}
	st, hosts := j.State, j.State.Roster.Expected()
	competes := func(a *jobstate.Active) bool { return st.OriginOf(a).Rights().Competes }
	queued := len(rs.arrivals)
	for i := range st.Deferred {
		if competes(st.Deferred[i].AsActive()) {
			queued++
		}
	}
	onHost := map[string]int{}
	for i := range st.Active {
		switch a := &st.Active[i]; {
		case a.FanOut != nil, !competes(a):
		case a.IsChild():
			onHost[a.Host]++
		default:
			queued++
		}
	}
	if len(hosts) > 0 { // a host that hangs must not stop the others
		fewest := onHost[hosts[0]]
		for _, host := range hosts {
			fewest = min(fewest, onHost[host])
		}
		queued += fewest
	}
	inQueue := rs.AdmissionJob(j).QueueLength(len(hosts)) - queued
	inState := job.MaxUnfinished - st.Others() - len(rs.arrivals)
	return min(inQueue, inState, MaxBurst)
}
