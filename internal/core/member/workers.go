package member

import (
	"maps"
	"slices"
)

// Workers are the workers of a membership snapshot, by ID.
type Workers map[string]*Member

// WorkersOf returns copies of the workers among members.
func WorkersOf(members []Member) Workers {
	workers := make(Workers, len(members))
	for _, m := range members {
		if m.Role == RoleWorker {
			workers[m.ID] = &m
		}
	}
	return workers
}

// Lives reports whether this incarnation of a worker is live.
func (all Workers) Lives(id string, incarnation int64) bool {
	w := all[id]
	return w != nil && w.Incarnation == incarnation && w.Status == StatusLive
}

// TakingRuns returns the live workers of a cluster that are neither drained nor stopping.
func (all Workers) TakingRuns(cluster string) []*Heartbeat {
	var live []*Heartbeat
	for _, w := range all {
		if w.Status == StatusLive && w.TakesRuns() && w.Cluster == cluster {
			live = append(live, &w.Heartbeat)
		}
	}
	return live
}

// SameAs reports whether the workers are the same processes as before, with the same status, and can take
// the same runs. Their free slots and the runs that they hold may differ.
func (all Workers) SameAs(before Workers) bool {
	return maps.EqualFunc(all, before, func(a, b *Member) bool { return sameProcess(a, b) && sameOffer(&a.Heartbeat, &b.Heartbeat) })
}

func sameProcess(a, b *Member) bool {
	return a.Incarnation == b.Incarnation &&
		a.Departed == b.Departed &&
		a.Status == b.Status &&
		a.Unheard == b.Unheard
}

// sameOffer leaves out what is fixed when a process starts, such as its cluster and labels.
func sameOffer(a, b *Heartbeat) bool {
	return a.Drained == b.Drained &&
		a.Stopping == b.Stopping &&
		a.ClaimsDenied == b.ClaimsDenied &&
		slices.Equal(a.Executors, b.Executors) &&
		maps.Equal(a.Unhealthy, b.Unhealthy) &&
		slices.Equal(a.Runs.Partitions, b.Runs.Partitions) &&
		slices.Equal(a.Retries.Partitions, b.Retries.Partitions)
}
