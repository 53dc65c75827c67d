package claim

import "github.com/belfry-cron/belfry/internal/core/run"

// Committed says that the commit of the transaction was sent that holds the action of a
// running attempt and its `finished` event. It replaces Exited. The worker forgets the run even
// if the outcome of the commit is unknown: its shard either reads `finished`, or sees that
// heartbeats do not list the run.
type Committed struct{ Key run.Key }

func (Committed) input() {}

// MayCommit reports whether that transaction may be committed. The shell must ask after Kafka
// has acknowledged `finished`. The answer is yes if the worker has been in touch without a gap
// since it claimed the run, so that no shard can have begun to take it away.
func (s *State) MayCommit(k run.Key, now Now) bool {
	h := s.find(k)
	return h != nil && h.stage == running && h.killState == "" && !h.stale && s.heartbeatAge(now) <= HeartbeatStale
}

// awaitsStarting reports whether h must not start before events have its `starting`, whatever
// heartbeats have announced. Its transaction would write `finished` before it.
func (h *held) awaitsStarting() bool { return !h.inLog && h.run.Kind().Transactional() }

// handOver leaves a run whose commit was sent to its shard.
func (s *State) handOver(k run.Key, now Now) {
	if h := s.find(k); h != nil && h.stage == running {
		s.queue(h.queue).turnover.add(now)
		s.forget(h)
	}
}
