package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/contact"
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// controlled handles one record of the control topic: a report of the cluster's free slots, a confirmation, a
// recall, a cancel, or an operator's drain or undrain. It ignores a record that is addressed to another
// worker. Such a recall answers that worker's claim, and does not concern the same run here.
func (s *State) controlled(c run.Control, incarnation int64, now Now, out *effects) {
	if c.Member != "" && c.Member != s.cfg.Name {
		return
	}
	switch c.Type {
	case run.ControlFree:
		if c.Cluster == s.cfg.Cluster {
			compacted := s.link.NoteFree(c.At, now)
			if compacted {
				s.runs.returnAll(run.ReasonOutOfTouch, out)
			}
			s.pools.SetClusterFree(&c, now)
		}
	case run.ControlCalls: // for workers that poll only as many runs as they have slots
	case run.ControlConfirm:
		// After an outage, the answer to the claim of a crashed process can reach its successor, which has
		// claimed the same record again. The shard would not count the successor's result, and repeat the run.
		forOtherProcess := c.Incarnation != 0 && c.Incarnation != incarnation
		h := s.runs.find(run.Key{ID: c.Run, Fence: c.Fence})
		if h != nil && !forOtherProcess {
			s.pools.Named(h.Queue).Confirm(h)
		}
	case run.ControlRecall:
		s.recalls.Add(c, c.Reason, now)
		s.runs.each(c, func(h *held.Run) { s.runs.recall(h, c.Reason, out) })
	case run.ControlCancel:
		reason := c.Reason
		if reason == "" {
			reason = run.ReasonCancelled
		}
		s.recalls.Add(c, reason, now)
		s.runs.each(c, func(h *held.Run) { s.runs.cancel(h, reason, out) })
	case run.ControlDrain:
		s.drained = true
		s.runs.returnAll(run.ReasonDraining, out)
	case run.ControlUndrain:
		s.drained = false
	case run.ControlReplaced: // the shell handles it
	}
}

// NeedsControlEnd reports whether the shell must keep looking up the end of the control topic. The loop asks
// after everything that it handles.
func (s *State) NeedsControlEnd(now Now) bool { return s.link.NeedsControlEnd(s.runs.count > 0, now) }

// MayStart is contact.MayStart, which the run's goroutine asks right before it starts the command.
func MayStart(now, decided, lastHeartbeat, controlled time.Duration, cleared bool) bool {
	return contact.MayStart(now, decided, lastHeartbeat, controlled, cleared)
}
