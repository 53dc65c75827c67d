package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Adopt takes over a command that an earlier process of this worker has left running, and holds its run as
// running. The worker calls it at startup for each shim that it finds. The returned `claimed` event must be in
// the log before this process's first heartbeat, because the shard then believes what this process says about
// the run.
func (s *State) Adopt(r run.Run, by Author, now Now) run.Event {
	polled := run.QueueRuns
	if r.Attempt > 1 && s.cfg.RetrySlots > 0 {
		polled = run.QueueRetries
	}
	q := s.pools.For(&r, polled)
	h := held.Adopted(&r, q.Name(), now)
	s.runs.add(h)
	q.Adopt(h)
	ev := by.Event(run.EventClaimed, &r, now.Wall)
	ev.Adopts, ev.Claim = true, h.Number
	return ev
}

// leave forgets the runs whose commands are to outlive this process, and adds a Leave effect for each. It only
// finds any while the worker shuts down, and skips a run whose `starting` is not in the log yet.
//
// Every step calls it with last set. It then waits until no other run is held, because heartbeats must list
// these runs until the process ends, or they count as lost. Unreported calls it without last, since the
// process ends now.
func (s *State) leave(last bool, out *effects) {
	var kept []*held.Run
	for h := range s.pools.Announced {
		if h.Start.InLog && s.outlives(h) {
			kept = append(kept, h)
		}
	}
	if last && len(kept) < s.runs.count {
		return
	}
	for _, h := range kept {
		s.runs.forget(h)
		s.left = true
		out.add(Leave{Key: h.Record.Key()})
	}
}

// outlives reports whether the worker is shutting down and will leave the command of h running. Such a command
// is not killed when the drain time ends.
func (s *State) outlives(h *held.Run) bool {
	return s.leaving && h.Stage == held.Running && h.KillState == "" && s.cfg.keeps(&h.Record)
}

// Left reports whether commands were left running for the next process. The worker asks at the end of its
// shutdown. If so, it must not send the heartbeat that says it has left, because their runs would count as
// lost.
func (s *State) Left() bool { return s.left }
