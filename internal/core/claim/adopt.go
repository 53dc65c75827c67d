package claim

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Adopt takes over a command that an earlier process of this worker has started and left.
// It returns the event that must be in the log before the first heartbeat of this process: from
// then on the shard believes what this process says about the run.
func (s *State) Adopt(r run.Run, by Author, now Now) run.Event {
	polled := run.QueueRuns
	if r.Attempt > 1 && s.cfg.RetrySlots > 0 {
		polled = run.QueueRetries
	}
	q := s.queueFor(&r, polled)
	h := &held{
		run: r, queue: q.name, stage: running, heapIndex: -1,
		polledAt: now.Mono, claimedAt: now.Mono, wallAt: now.Wall, inLog: true,
	}
	s.list(h)
	s.listing.announce(h)
	q.taken = append(q.taken, h)
	q.fair.addRunning(h)
	ev := by.Event(run.EventClaimed, &r, now.Wall)
	ev.Adopts, ev.Claim = true, h.number
	return ev
}

// leave lets the commands go on that are to outlive this process, and forgets their runs.
// If last is set, it waits until they are the only ones: until the process ends, its heartbeats
// must list them, or they count as lost. A run stays until the log has its `starting`.
func (s *State) leave(last bool, out *effects) {
	var kept []*held
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if h.inLog && s.outlives(h) {
				kept = append(kept, h)
			}
		}
	}
	if last && len(kept) < s.n {
		return
	}
	for _, h := range kept {
		s.forget(h)
		s.left = true
		out.add(Leave{Key: h.run.Key()})
	}
}

// outlives reports whether the command of h runs and goes on when this process ends.
func (s *State) outlives(h *held) bool {
	return s.leaving && h.stage == running && h.killState == "" && s.keeps(&h.run)
}

// keeps reports whether the command of r is to outlive this process, and can.
func (s *State) keeps(r *run.Run) bool {
	return r.OnWorkerExit == job.ExitKeep && s.cfg.Executors[r.Kind()].Detaches
}

// Left reports whether commands go on without this process. Its last heartbeat must then not say
// that the worker has left: their runs would count as lost.
func (s *State) Left() bool { return s.left }
