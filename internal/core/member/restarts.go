package member

// Restarts is a series of incarnations of a worker, each of which had ended when the next one began.
// A worker stores it on its machine, because heartbeats look the same after a reboot and after a
// replacement of a machine that is only cut off.
type Restarts struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// RestartsOf returns the series that ends with a new incarnation. ended is the series of a process that has
// ended on this machine, and previous is the latest heartbeat under the worker's name. Either may be zero.
func RestartsOf(incarnation int64, ended Restarts, previous *Heartbeat) Restarts {
	first := incarnation
	ranElsewhereSince := previous.Incarnation > ended.Last
	switch {
	case ended.First > 0 && !ranElsewhereSince:
		first = ended.First
	case previous.Leaving && previous.EndedFrom > 0:
		first = previous.EndedFrom
	case previous.Leaving:
		first = previous.Incarnation
	}
	return Restarts{First: min(first, incarnation), Last: incarnation}
}

// MayStillRun reports whether nothing shows that an earlier incarnation of m has ended.
// A worker that does not send EndedFrom counts as restarted.
func (m *Member) MayStillRun(earlier int64) bool {
	return earlier < m.EndedFrom && earlier != m.Departed
}
