package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// rememberFor is how long a recall or cancel is remembered: longer than the
	// control topic keeps it.
	rememberFor = 25 * time.Hour
	// rememberMost bounds how many are remembered. mayMatter is how long after a
	// recall its run may still be claimed without confirmation.
	rememberMost = 100_000
	mayMatter    = 10 * ConfirmAfter
)

// recallLog remembers the recalls and cancels from the control topic. One can arrive before the worker has
// polled its run, so each claim is looked up here.
type recallLog struct {
	byRun map[run.ID]recall
	// order lists the recalls and cancels by when they arrived.
	order []arrival
	// lost is until when a run may arrive whose recall had to be forgotten.
	lost mark
}

// recall is the latest recall or cancel of a run. It holds for this fence and all
// below.
type recall struct {
	fence  int64
	reason string
	at     time.Duration
}

// arrival says when a recall or cancel arrived, and how long before that it was written.
type arrival struct {
	id      run.ID
	at, ago time.Duration
}

// add remembers a recall or cancel that was read from the control topic, whether or not the worker holds its
// run. It also forgets the oldest ones beyond rememberMost and rememberFor, and notes for how long their runs
// could still arrive.
func (m *recallLog) add(c run.Control, reason string, now Now) {
	fence := max(c.Fence, m.byRun[c.Run].fence)
	m.byRun[c.Run] = recall{fence: fence, reason: reason, at: now.Mono}
	m.order = append(m.order, arrival{id: c.Run, at: now.Mono, ago: max(0, now.Wall.Sub(c.At))})
	for len(m.order) > rememberMost || now.Mono-m.order[0].at > rememberFor {
		oldest := m.order[0]
		if m.byRun[oldest.id].at == oldest.at {
			delete(m.byRun, oldest.id)
			m.lost.note(oldest.at - oldest.ago + mayMatter)
		}
		m.order = m.order[1:]
	}
}

// forgets reports whether the log has had to forget a recall so recent that its run could still be polled now.
// While that is so, Decide has the shards confirm every claim.
func (m *recallLog) forgets(now Now) bool { return m.lost.set && now.Mono < m.lost.at }

// reasonFor returns why the dispatch k was recalled or cancelled, or false if it was not. A recall also covers
// the lower fences of its run. It is asked before and after a claim, after a refused start, and before a
// message is committed.
func (m *recallLog) reasonFor(k run.Key) (string, bool) {
	r, ok := m.byRun[k.ID]
	return r.reason, ok && k.Fence <= r.fence
}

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
			s.noticeCompacted(c.At, now, out)
			s.runs.setClusterFree(c.FreeSlots, now)
			s.retries.setClusterFree(c.FreeRetrySlots, now)
			s.heavy.setClusterFree(c.FreeHeavySlots, now)
			s.calls.setClusterFree(c.FreeCallSlots, now)
		}
	case run.ControlCalls: // for workers that poll only as many runs as they have slots
	case run.ControlConfirm:
		// After an outage, the answer to the claim of a crashed process can reach its successor, which has
		// claimed the same record again. The shard would not count the successor's result, and repeat the run.
		forOtherProcess := c.Incarnation != 0 && c.Incarnation != incarnation
		if !forOtherProcess {
			s.confirmed(c)
		}
	case run.ControlRecall:
		s.recalls.add(c, c.Reason, now)
		s.each(c, func(h *held) { s.recall(h, c.Reason, out) })
	case run.ControlCancel:
		reason := c.Reason
		if reason == "" {
			reason = run.ReasonCancelled
		}
		s.recalls.add(c, reason, now)
		s.each(c, func(h *held) { s.cancel(h, reason, out) })
	case run.ControlDrain:
		s.drained = true
		s.returnAll(run.ReasonDraining, out)
	case run.ControlUndrain:
		s.drained = false
	case run.ControlReplaced: // the shell handles it
	}
}

// recall gives up h when a recall for it arrives, unless its command has started. A waiting run is dropped. An
// announced one is returned instead, because a shard of an earlier release forgets the recall when it reads
// the announcement, and would end a dropped run.
func (s *State) recall(h *held, reason string, out *effects) {
	switch h.stage {
	case waiting:
		s.drop(h, reason, out)
	case starting, ready:
		s.queue(h.queue).fair.restoreTurn(h)
		s.returnRun(h, reason, out)
	case claiming, running, ended, settling:
	}
}

// cancel ends h when a cancel for it arrives. A waiting run is dropped, an announced one finishes as
// cancelled, and a running command is killed. A run whose claim is still open is dropped when that is
// committed.
func (s *State) cancel(h *held, reason string, out *effects) {
	switch h.stage {
	case waiting:
		s.drop(h, reason, out)
	case starting, ready:
		s.cancelUnexecuted(h, reason, out)
	case running:
		s.kill(h, run.StateCancelled, reason, out)
	case claiming, ended, settling:
	}
}

// each calls do for every held dispatch that the recall or cancel c applies to: those of its run, with its
// fence or a lower one.
func (s *State) each(c run.Control, do func(*held)) {
	for h := s.byRun[c.Run]; h != nil; h = h.next {
		if h.run.Fence <= c.Fence {
			do(h)
		}
	}
}
