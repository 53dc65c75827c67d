package diagnosis

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// An operator who drains a worker knows that its jobs wait, and that it may go down. Neither is a problem.

// Drains returns the drained workers of the clusters that the caller may see.
func (f *Facts) Drains() []member.Drain {
	return slices.DeleteFunc(slices.Clone(f.Members.Drained), func(d member.Drain) bool { return !f.sees(d.Cluster) })
}

// HasDrained reports whether a cluster has a drained worker. Its jobs then wait
// on purpose, and the lack of a worker is no problem.
func (f *Facts) HasDrained(cluster string) bool {
	return slices.ContainsFunc(f.Members.Drained, func(d member.Drain) bool { return d.Cluster == cluster })
}

// waitsForDrained reports whether only a drained worker could run j, so that its wait is intended. A worker that
// has just started, as to replace the drained one, only counts once it has its partitions.
func (f *Facts) waitsForDrained(live []*member.Heartbeat, j *Job) bool {
	couldRun := func(w *member.Heartbeat) bool { return w.TakesRuns() && j.Need.MetBy(w) && !awaitsPartitions(w) }
	if slices.ContainsFunc(live, couldRun) {
		return false
	}
	return slices.ContainsFunc(f.Members.Drained, func(d member.Drain) bool {
		w := f.Members.Worker(d.Worker) // nil once its last heartbeat has expired
		mayMatch := w == nil || j.Need.MetBy(&w.Heartbeat)
		return d.Cluster == j.Cluster && mayMatch
	})
}

// hostsDown returns the hosts on which j should run and that are down. Drained
// ones are left out, because they may be down on purpose.
func (f *Facts) hostsDown(j *Job) []string {
	down := (&jobstate.Roster{Hosts: j.Hosts}).Down()
	return slices.DeleteFunc(down, func(name string) bool { return member.FindDrain(f.Members.Drained, name) != nil })
}
