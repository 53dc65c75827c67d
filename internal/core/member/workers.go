package member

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
