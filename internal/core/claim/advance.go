package claim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// advance does whatever has become due or possible for the runs of q. Steps calls it for each queue, after the
// inputs. It drops the runs that are past their deadline, finishes checks, and resends `starting` events that
// failed. If the worker's heartbeat is fresh, it then starts the commands that are due, announces further runs
// for the free slots, and returns runs that have waited too long for one.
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
	free := min(q.toAnnounce(q.slots-t.taken, now), t.mayAnnounce())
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

// expire drops those of the runs whose start deadline has passed before their commands started. advance calls
// it before it starts anything.
func (s *State) expire(runs []*held, now Now, out *effects) {
	for _, h := range runs {
		if h.expired(now) && h.unexecuted() {
			s.drop(h, run.ReasonStartDeadline, out)
		}
	}
}

// execute adds an Exec for each announced run of q that is due and has passed its check, for at most free
// runs. advance calls it in every step in which the worker's heartbeat is fresh.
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

// announceNext gives up to free slots to waiting runs, in the order of the fair queue, and adds a SendStarting
// for each. It returns their number. advance calls it after it has started what is due. It skips a job whose
// next run may not be announced yet, would take a reserved slot, or lacks CPU or memory.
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

// mayAnnounce reports whether the waiting run h may get a slot and be announced now. It must be due within the
// lead, confirmed if that is needed, within its deadline and within the timers' share of the slots. The worker
// must also have read the control topic recently enough to know of a recall.
func (s *State) mayAnnounce(h *held, q *queue, now Now) bool {
	return !h.unconfirmed && !q.capped(h) && h.due(now) <= s.lead(q) && !h.expired(now) && s.knowsRecalls(h, now)
}

// returnWaiting returns due runs that have waited too long for a slot here, at most as many as other workers
// have slots free. advance calls it when it scans the waiting runs.
//
// This is the quick way to move a few runs. Backlogs are moved by the shards, which know the labels and the
// load of each worker. A run with runs_on comes last and is returned only once, because the workers with free
// slots may lack its labels.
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

// returnAll returns every claimed run whose command has not started. It is called when the worker drains, is
// out of touch, or may have missed a recall. In the last two cases it also marks all runs as stale, so that
// one whose claim is still open, or whose start the shell refuses, is returned later.
func (s *State) returnAll(reason string, out *effects) {
	for _, h := range s.all() {
		if h.unexecuted() {
			s.returnRun(h, reason, out)
		}
		h.stale = h.stale || reason == run.ReasonOutOfTouch
	}
}

// returnRun gives h back to its shard with a `returned` event, so that it is dispatched again. Its command
// must not have started.
func (s *State) returnRun(h *held, reason string, out *effects) {
	s.settle(h, SendReturned{Run: h.run, Reason: reason}, out)
}

// drop gives h up with a `dropped` event, because it was recalled or cancelled or has missed its start
// deadline. Its command must not have started.
func (s *State) drop(h *held, reason string, out *effects) {
	s.settle(h, SendDropped{Run: h.run, Reason: reason}, out)
}

// cancelUnexecuted reports h as finished with the state cancelled. It is for a run that is cancelled after its
// start was announced but before its command started. The shard may count such a run as started, so it expects
// a `finished` event.
func (s *State) cancelUnexecuted(h *held, reason string, out *effects) {
	s.settle(h, SendFinished{Run: h.run, Outcome: run.Outcome{
		State: run.StateCancelled, ExitCode: -1, Reason: reason,
	}}, out)
}

// settle frees the slot or the place in the queue of h, and adds last, the effect that writes its last event.
// Every run that is finished, returned or dropped goes through it. Heartbeats keep listing the run until
// Settled says that the event is in the log.
func (s *State) settle(h *held, last Effect, out *effects) {
	q := s.queue(h.queue)
	if h.stage == waiting {
		q.bytes -= h.size
	}
	h.stage = settling
	q.removeLazily(h)
	out.add(last)
}

// kill adds a Kill for the command of h, and keeps state and reason to report once it has exited. It is called
// after a cancel, a drain or a long silence. It does nothing if the command is not running, or was killed
// before.
func (s *State) kill(h *held, state run.State, reason string, out *effects) {
	if h.stage != running || h.killState != "" {
		return
	}
	h.killState, h.killReason = state, reason
	out.add(Kill{Key: h.run.Key(), Reason: reason})
}

// find returns the held run with that ID and fence, or nil. Every input about a run begins with it, and is
// ignored if the worker has forgotten the run.
func (s *State) find(k run.Key) *held {
	h := s.byRun[k.ID]
	for h != nil && h.run.Fence != k.Fence {
		h = h.next
	}
	return h
}

// list gives h the next claim number, and adds it to the index by ID and to what heartbeats list. It is called
// once for each run, when that is claimed or adopted.
func (s *State) list(h *held) {
	s.given++
	s.n++
	h.number, h.next = s.given, s.byRun[h.run.ID]
	s.byRun[h.run.ID] = h
	s.listing.add(h)
}

// forget removes h from the state, so that heartbeats no longer list it. It is called when the run's last
// event is in the log, its claim has failed, its own transaction was committed, or it is left to the next
// process. If the run was announced, its key is remembered, so that a duplicate record does not start it
// again.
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

// Wake returns how long the shell may wait before it must call Step with a Tick, or false if only another
// input can change anything. The shell calls it before each wait. now must be the time of the last Step,
// because Wake takes every earlier instant for handled.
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

// wakeFor adds to w each instant at which h needs a step without any input: to be announced, started, dropped,
// returned or killed, or to have its `starting` sent again. Wake calls it for each run that has a slot or is
// due soon.
func (s *State) wakeFor(q *queue, h *held, now Now, w *wake) {
	if h.stage == running && h.run.EndsOutOfTouch() && h.killState == "" {
		w.after(HeartbeatLost - s.heartbeatAge(now) + 1)
	}
	if h.retry && h.mayResend() {
		w.after(h.retryAt - now.Mono)
	}
	if h.awaitsCheck() {
		s.wakeForHeartbeat(q, h.writtenAt, now, w)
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
		if h.listed == 0 && !h.overflowed {
			s.wakeForHeartbeat(q, h.sentAt, now, w)
		}
	case ready:
		w.after(h.due(now))
		w.after(h.sentAt + lookaheadWait - now.Mono)
	case claiming, running, ended, settling:
	}
}

// wakeToReturn adds to w the instants at which the worker would be out of touch, and so must return the runs
// that have not started. Wake calls it if there are such runs. It also limits the wait to recheck, because no
// timer notices a jump of the wall clock.
func (s *State) wakeToReturn(now Now, w *wake) {
	silent, _ := s.silence(now)
	w.after(recheck)
	w.after(HeartbeatStale - silent + 1)
	w.after(HeartbeatStale - s.controlAge(now) + 1)
	w.after(ControlLost - s.controlAge(now) + 1)
}

// wake collects the earliest of the instants at which a step is needed, while Wake runs.
type wake struct {
	in  time.Duration
	set bool
}

// after asks for a step in d from now, unless an earlier one is needed already. It ignores instants that have
// passed, because the last step has acted on them.
func (w *wake) after(d time.Duration) {
	if d > 0 && (!w.set || d < w.in) {
		w.in, w.set = d, true
	}
}
