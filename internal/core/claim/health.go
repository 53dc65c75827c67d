package claim

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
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

// unhealthyKinds are the kinds that the latest Health input has named.
type unhealthyKinds []job.Kind

// has reports whether the executor of r is among them. Such a run is returned instead of being claimed or
// started.
func (u unhealthyKinds) has(r *run.Run) bool { return len(u) > 0 && slices.Contains(u, r.Kind()) }

// noteHealth handles the input Health, which comes when an executor fails or recovers. It returns the runs
// that wait for an unhealthy executor, and asks for a heartbeat, so that schedulers learn of the change at
// once.
func (s *State) noteHealth(in Health, out *effects) {
	s.unhealthy = in.Unhealthy
	for _, h := range s.pools.Held() {
		if h.Unexecuted() && s.unhealthy.has(&h.Record) {
			s.runs.returnRun(h, run.ReasonUnhealthy, out)
		}
	}
	out.add(SendHeartbeat{})
}

// unavailable handles the input Unavailable: the executor could not begin the attempt. The run is returned to
// its shard, unless it was cancelled meanwhile, in which case it finishes as cancelled.
func (s *State) unavailable(k run.Key, out *effects) {
	h := s.runs.find(k)
	if h == nil || h.Stage != held.Running {
		return
	}
	s.refused(h, out)
	if h.Unexecuted() {
		s.runs.returnRun(h, run.ReasonUnhealthy, out)
	}
}
