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

// noteHealth returns the runs that wait for an unhealthy executor, and tells the schedulers.
func (s *State) noteHealth(in Health, out *effects) {
	s.unhealthy = in.Unhealthy
	s.returnUnhealthy(out)
	out.add(SendHeartbeat{})
}

func (s *State) isUnhealthy(r *run.Run) bool {
	return len(s.unhealthy) > 0 && slices.Contains(s.unhealthy, r.Kind())
}

func (s *State) returnUnhealthy(out *effects) {
	for _, q := range s.queues() {
		for _, h := range q.all() {
			if h.unexecuted() && s.isUnhealthy(&h.run) {
				s.returnRun(h, run.ReasonUnhealthy, out)
			}
		}
	}
}

// unavailable returns a run that its executor could not begin, unless it was cancelled meanwhile.
func (s *State) unavailable(k run.Key, out *effects) {
	h := s.find(k)
	if h == nil || h.stage != running {
		return
	}
	if s.refused(h, out); h.unexecuted() {
		s.returnRun(h, run.ReasonUnhealthy, out)
	}
}
