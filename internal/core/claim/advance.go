package claim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// advance does for the runs of q what has become due or possible.
func (s *State) advance(q *queue, now Now, out *effects) {
	q.prune(now)
	s.expire(q.taken, now, out)
	looks := q.scans(now)
	if looks {
		pending := q.pending()
		s.expire(pending, now, out)
		s.giveUpUnconfirmed(pending, now, out)
	}
	for _, h := range q.taken {
		s.check(q, h, now)
		if h.retry && now.Mono >= h.retryAt && h.mayResend() && (h.stage == ended || s.heartbeatFresh(now)) {
			h.retry, h.sentAt = false, now.Mono
			out.add(SendStarting{Run: h.run})
		}
	}
	if !s.heartbeatFresh(now) {
		return
	}
	t := q.slotUse()
	s.execute(q, q.slots-t.executing, now, out)
	free := min(q.lookahead(now).toAnnounce(q.slots-t.taken), t.mayAnnounce())
	if looks || free > 0 {
		q.promote(s.lead(q), now)
	}
	kept := reserve{q: q, now: now}
	announced := s.announceNext(q, free, &kept, out)
	q.full = announced >= free || kept.withheld
	if looks && !s.stalled { // while events stand still, no shard could dispatch runs again
		s.returnSlotless(q, now, out)
		s.returnWaiting(q, now, out)
	}
}

// expire drops the runs whose deadline has passed before they started.
func (s *State) expire(runs []*held, now Now, out *effects) {
	for _, h := range runs {
		if h.expired(now) && h.unexecuted() {
			s.drop(h, run.ReasonStartDeadline, out)
		}
	}
}

// execute starts the commands of announced runs that are due, at most free of them.
func (s *State) execute(q *queue, free int, now Now, out *effects) {
	for _, h := range q.taken {
		if free <= 0 {
			return
		}
		if h.stage == ready && !h.unchecked && h.due(now) <= 0 && s.knowsRecalls(h, now) && !h.awaitsStarting() {
			free--
			h.stage = running
			q.executed.note(now.Mono)
			out.add(Exec{Run: h.run, Cleared: s.readSinceClaim(h), Keep: s.keeps(&h.run), TooLarge: !s.fits(&h.run)})
		}
	}
}

// announceNext announces the starts of the next runs, at most free of them, and returns how many.
func (s *State) announceNext(q *queue, free int, kept *reserve, out *effects) int {
	room, now := admission{s: s}, kept.now
	granted := q.fair.grant(free, now, func(h *held) bool {
		mayStart := s.mayAnnounce(h, q, now) && !kept.withholds(h.share) && room.admits(h, now)
		if mayStart {
			kept.granted(h.share)
		}
		return mayStart
	})
	for _, h := range granted {
		q.bytes -= h.size
		h.stage, h.sentAt, h.grantedAt = starting, now.Mono, now.Mono
		s.listing.announce(h)
		q.taken = append(q.taken, h)
		q.turnover.granted(q.slots, now)
		out.add(SendStarting{Run: h.run})
	}
	return len(granted)
}

// mayAnnounce reports whether it is time to announce the start of h, and no recall
// of it can have been missed.
func (s *State) mayAnnounce(h *held, q *queue, now Now) bool {
	return !h.unconfirmed && !q.capped(h) && h.due(now) <= s.lead(q) && !h.expired(now) && s.knowsRecalls(h, now)
}

// returnWaiting returns runs that have waited long enough, as many as other workers have slots free.
// This is the quick way for a few runs. Backlogs are moved by the shards, which know the labels and
// the load of each worker. A run with runs_on comes last and goes back only once: the workers with
// free slots may lack its labels.
func (s *State) returnWaiting(q *queue, now Now, out *effects) {
	free := q.freeElsewhere(now)
	if free == 0 {
		return
	}
	var plain, labelled []*held
	for _, share := range q.fair.turns {
		for _, h := range share.waiting {
			if len(share.waiting) > free || h.unconfirmed || h.run.Host != "" || share.timer || h.run.Hops >= maxReturns || h.waited(now) < h.slotWait() {
				break
			}
			if len(h.run.RunsOn) == 0 {
				plain = append(plain, h)
			} else if len(share.waiting) == 1 && h.run.Hops == 0 {
				labelled = append(labelled, h)
			}
		}
	}
	slices.SortFunc(plain, compareDue)
	slices.SortFunc(labelled, compareDue)
	runs := slices.Concat(plain, labelled)
	for _, h := range runs[:min(free, len(runs))] {
		q.others--
		reason := run.ReasonNoSlot
		if h.noRoom {
			reason = run.ReasonNoRoom
		}
		s.returnRun(h, reason, out)
	}
}

// returnAll returns every run of q that was not handed to the executor. If
// its heartbeats are stale, it marks the others as stale: a run that is being
// claimed, or that the shell refuses to start, goes back later.
func (s *State) returnAll(q *queue, reason string, out *effects) {
	for _, h := range q.all() {
		if h.unexecuted() {
			s.returnRun(h, reason, out)
		}
		h.stale = h.stale || reason == run.ReasonOutOfTouch
	}
}

func (s *State) returnRun(h *held, reason string, out *effects) {
	s.settle(h, SendReturned{Run: h.run, Reason: reason}, out)
}

func (s *State) drop(h *held, reason string, out *effects) {
	s.settle(h, SendDropped{Run: h.run, Reason: reason}, out)
}

// cancelUnexecuted ends a run that was announced but not executed.
func (s *State) cancelUnexecuted(h *held, reason string, out *effects) {
	s.settle(h, SendFinished{Run: h.run, Outcome: run.Outcome{
		State: run.StateCancelled, ExitCode: -1, Reason: reason,
	}}, out)
}

// settle asks the shell to write the last event of a run. Heartbeats list the run
// until that event is in the log.
func (s *State) settle(h *held, last Effect, out *effects) {
	q := s.queue(h.queue)
	if h.stage == waiting {
		q.bytes -= h.size
	}
	h.stage = settling
	q.removeLazily(h)
	out.add(last)
}

// kill asks the shell to kill the command of h, if it runs and was not killed
// before.
func (s *State) kill(h *held, state run.State, reason string, out *effects) {
	if h.stage != running || h.killState != "" {
		return
	}
	h.killState, h.killReason = state, reason
	out.add(Kill{Key: h.run.Key(), Reason: reason})
}

// find returns the run held under that key, nil if there is none.
func (s *State) find(k run.Key) *held {
	h := s.byRun[k.ID]
	for h != nil && h.run.Fence != k.Fence {
		h = h.next
	}
	return h
}

// hold keeps a run that is to be claimed.
func (s *State) hold(h *held, now Now) {
	s.list(h)
	s.queue(h.queue).insert(h, now)
}

// list gives a run the next number, under which heartbeats list it.
func (s *State) list(h *held) {
	s.given++
	s.n++
	h.number, h.next = s.given, s.byRun[h.run.ID]
	s.byRun[h.run.ID] = h
	s.listing.add(h)
}

func (s *State) forget(h *held) {
	q := s.queue(h.queue)
	if h.stage == claiming {
		q.bytes -= h.size
	}
	q.remove(h)
	s.listing.remove(h)
	if h.announced {
		s.started.add(h.run.Key())
	}
	s.n--
	first := s.byRun[h.run.ID]
	switch {
	case first != h:
		for first.next != h {
			first = first.next
		}
		first.next = h.next
	case h.next != nil:
		s.byRun[h.run.ID] = h.next
	default:
		delete(s.byRun, h.run.ID)
	}
}

// Wake returns how long the shell may wait before it calls Step with a Tick, and
// false if only another input can change anything. now must be the time of the last Step.
func (s *State) Wake(now Now) (time.Duration, bool) {
	w, unexecuted := wake{}, false
	for _, q := range s.queues() {
		for _, h := range q.taken {
			s.wakeFor(q, h, now, &w)
			unexecuted = unexecuted || h.unexecuted()
		}
		if q.scanSkipped {
			w.after(max(1, q.nextScan()-now.Mono))
			continue
		}
		for _, h := range q.pending() {
			s.wakeFor(q, h, now, &w)
			unexecuted = true
		}
		if len(q.far.runs) > 0 {
			unexecuted = true
			w.after(q.far.runs[0].at - nearAhead - now.Mono)
		}
	}
	if unexecuted {
		s.wakeToReturn(now, &w)
	}
	return w.in, w.set
}

func (s *State) wakeFor(q *queue, h *held, now Now, w *wake) {
	if h.stage == running && h.run.EndsOutOfTouch() && h.killState == "" {
		w.after(HeartbeatLost - s.heartbeatAge(now) + 1)
	}
	if h.retry && h.mayResend() {
		w.after(h.retryAt - now.Mono)
	}
	if h.awaitsCheck() {
		s.wakeToFallBack(q, h, now, w)
	}
	if !h.unexecuted() {
		return
	}
	if left, bound := h.untilDeadline(now); bound {
		w.after(left + 1)
	}
	switch h.stage {
	case waiting:
		w.after(h.due(now) - s.lead(q))
		w.after(h.slotWait() - h.waited(now))
		if h.unconfirmed {
			w.after(h.claimedAt + ConfirmWait - now.Mono)
		}
	case starting:
		s.wakeForHeartbeat(q, h, now, w)
	case ready:
		w.after(h.due(now))
		w.after(h.sentAt + lookaheadWait - now.Mono)
	case claiming, running, ended, settling:
	}
}

// wakeToReturn adds the instants at which runs that have not started go back.
func (s *State) wakeToReturn(now Now, w *wake) {
	silent, _ := s.silence(now)
	w.after(recheck)
	w.after(HeartbeatStale - silent + 1)
	w.after(HeartbeatStale - s.controlAge(now) + 1)
	w.after(ControlLost - s.controlAge(now) + 1)
}

// wake is the earliest of several future instants.
type wake struct {
	in  time.Duration
	set bool
}

// after adds the instant that is d from now. It ignores instants that have
// passed: the last step has acted on them.
func (w *wake) after(d time.Duration) {
	if d > 0 && (!w.set || d < w.in) {
		w.in, w.set = d, true
	}
}
