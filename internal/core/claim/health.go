package claim

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type (
	// Health names all kinds whose executors do not work at present.
	Health struct{ Unhealthy []job.Kind }

	// Unavailable replaces Exited if the executor was unhealthy and has started nothing.
	Unavailable struct{ Key run.Key }
)

func (Health) input()      {}
func (Unavailable) input() {}

// noteHealth handles the input Health, which comes when an executor fails or recovers. It returns the runs
// that wait for an unhealthy executor, and asks for a heartbeat, so that schedulers learn of the change at
// once.
func (s *State) noteHealth(in Health, out *effects) {
	s.unhealthy = in.Unhealthy
	for _, h := range s.all() {
		if h.unexecuted() && s.isUnhealthy(&h.run) {
			s.returnRun(h, run.ReasonUnhealthy, out)
		}
	}
	out.add(SendHeartbeat{})
}

// isUnhealthy reports whether the latest Health input named the executor of r. Such a run is returned instead
// of being claimed or started.
func (s *State) isUnhealthy(r *run.Run) bool {
	return len(s.unhealthy) > 0 && slices.Contains(s.unhealthy, r.Kind())
}

// unavailable handles the input Unavailable: the executor could not begin the attempt. The run is returned to
// its shard, unless it was cancelled meanwhile, in which case it finishes as cancelled.
func (s *State) unavailable(k run.Key, out *effects) {
	h := s.find(k)
	if h == nil || h.stage != running {
		return
	}
	if s.refused(h, out); h.unexecuted() {
		s.returnRun(h, run.ReasonUnhealthy, out)
	}
}
