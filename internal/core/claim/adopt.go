package claim

import (
	"github.com/belfry-cron/belfry/internal/core/job"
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

// leave forgets the runs whose commands are to outlive this process, and adds a Leave effect for each. It only
// finds any while the worker shuts down, and skips a run whose `starting` is not in the log yet.
//
// Every step calls it with last set. It then waits until no other run is held, because heartbeats must list
// these runs until the process ends, or they count as lost. Unreported calls it without last, since the
// process ends now.
func (s *State) leave(last bool, out *effects) {
	var kept []*held
	for _, h := range s.taken {
		if h.inLog && s.outlives(h) {
			kept = append(kept, h)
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

// outlives reports whether the worker is shutting down and will leave the command of h running. Such a command
// is not killed when the drain time ends.
func (s *State) outlives(h *held) bool {
	return s.leaving && h.stage == running && h.killState == "" && s.keeps(&h.run)
}

// keeps reports whether r has `on_worker_exit: keep`, and its executor can run it detached from the worker. It
// is asked when the command starts, and when the worker shuts down.
func (s *State) keeps(r *run.Run) bool {
	return r.OnWorkerExit == job.ExitKeep && s.cfg.Executors[r.Kind()].Detaches
}

// Left reports whether commands were left running for the next process. The worker asks at the end of its
// shutdown. If so, it must not send the heartbeat that says it has left, because their runs would count as
// lost.
func (s *State) Left() bool { return s.left }
