package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/contact"
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// heldRuns finds the runs that the worker holds, and ends them in its pools and its heartbeats together.
type heldRuns struct {
	pools   *slots.Pools
	starts  *contact.Starts
	repeats *contact.Repeats
	// byRun holds all runs by ID; a run held under several fences is linked by its
	// field Next. count is their number.
	byRun map[run.ID]*held.Run
	count int
}

// add indexes h, and has heartbeats list it. It is called once for each run, when that is claimed or adopted.
func (r *heldRuns) add(h *held.Run) {
	r.count++
	h.Next = r.byRun[h.Record.ID]
	r.byRun[h.Record.ID] = h
	r.starts.List(h)
}

// find returns the held run with that ID and fence, or nil. Every input about a run begins with it, and is
// ignored if the worker has forgotten the run.
func (r *heldRuns) find(k run.Key) *held.Run {
	h := r.byRun[k.ID]
	for h != nil && h.Record.Fence != k.Fence {
		h = h.Next
	}
	return h
}

// each calls do for every held dispatch that the recall or cancel c applies to: those of its run, with its
// fence or a lower one.
func (r *heldRuns) each(c run.Control, do func(*held.Run)) {
	for h := r.byRun[c.Run]; h != nil; h = h.Next {
		if h.Record.Fence <= c.Fence {
			do(h)
		}
	}
}

// forget removes h from the state, so that heartbeats no longer list it. It is called when the run's last
// event is in the log, its claim has failed, its own transaction was committed, or it is left to the next
// process. If the run was announced, its key is remembered, so that a duplicate record does not start it
// again.
func (r *heldRuns) forget(h *held.Run) {
	r.pools.Named(h.Queue).Remove(h)
	r.starts.Unlist(h)
	if h.Start.Announced {
		r.repeats.AddStarted(h.Record.Key())
	}
	r.count--
	first := r.byRun[h.Record.ID]
	switch {
	case first != h:
		for first.Next != h {
			first = first.Next
		}
		first.Next = h.Next
	case h.Next != nil:
		r.byRun[h.Record.ID] = h.Next
	default:
		delete(r.byRun, h.Record.ID)
	}
}

// settle frees the slot or the place in the queue of h, and adds last, the effect that writes its last event.
// Every run that is finished, returned or dropped goes through it. Heartbeats keep listing the run until
// Settled says that the event is in the log.
func (r *heldRuns) settle(h *held.Run, last Effect, out *effects) {
	r.pools.Named(h.Queue).RemoveLazily(h)
	h.Stage = held.Settling
	out.add(last)
}

// returnRun gives h back to its shard with a `returned` event, so that it is dispatched again. Its command
// must not have started.
func (r *heldRuns) returnRun(h *held.Run, reason string, out *effects) {
	r.settle(h, SendReturned{Run: h.Record, Reason: reason}, out)
}

// returnAll returns every claimed run whose command has not started. It is called when the worker drains, is
// out of touch, or may have missed a recall. In the last two cases it also marks all runs as stale, so that
// one whose claim is still open, or whose start the shell refuses, is returned later.
func (r *heldRuns) returnAll(reason string, out *effects) {
	for _, h := range r.pools.Held() {
		if h.Unexecuted() {
			r.returnRun(h, reason, out)
		}
		h.Stale = h.Stale || reason == run.ReasonOutOfTouch
	}
}

// drop gives h up with a `dropped` event, because it was recalled or cancelled or has missed its start
// deadline. Its command must not have started.
func (r *heldRuns) drop(h *held.Run, reason string, out *effects) {
	r.settle(h, SendDropped{Run: h.Record, Reason: reason}, out)
}

// expire drops those of the runs whose start deadline has passed before their commands started. advance calls
// it before it starts anything.
func (r *heldRuns) expire(runs []*held.Run, now Now, out *effects) {
	for _, h := range runs {
		if h.Expired(now) && h.Unexecuted() {
			r.drop(h, run.ReasonStartDeadline, out)
		}
	}
}

// giveUpUnconfirmed returns those of the runs that have waited ConfirmWait for a confirmation in vain. advance
// calls it when it scans the waiting runs.
func (r *heldRuns) giveUpUnconfirmed(runs []*held.Run, now Now, out *effects) {
	for _, h := range runs {
		if h.Stage == held.Waiting && h.Unconfirmed && now.Mono-h.ClaimedAt >= ConfirmWait {
			r.returnRun(h, run.ReasonUnconfirmed, out)
		}
	}
}

// cancelUnexecuted reports h as finished with the state cancelled. It is for a run that is cancelled after its
// start was announced but before its command started. The shard may count such a run as started, so it expects
// a `finished` event.
func (r *heldRuns) cancelUnexecuted(h *held.Run, reason string, out *effects) {
	r.settle(h, SendFinished{Run: h.Record, Outcome: run.Outcome{
		State: run.StateCancelled, ExitCode: -1, Reason: reason,
	}}, out)
}

// finish adds the SendFinished with the stored outcome of h. It is called once the command has ended and the
// run's `starting` is in the log, whichever comes last.
func (r *heldRuns) finish(h *held.Run, out *effects) {
	r.settle(h, SendFinished{Run: h.Record, Outcome: h.Outcome}, out)
}

// kill adds a Kill for the command of h, and keeps state and reason to report once it has exited. It is called
// after a cancel, a drain or a long silence. It does nothing if the command is not running, or was killed
// before.
func (r *heldRuns) kill(h *held.Run, state run.State, reason string, out *effects) {
	if h.Stage != held.Running || h.KillState != "" {
		return
	}
	h.KillState, h.KillReason = state, reason
	out.add(Kill{Key: h.Record.Key(), Reason: reason})
}

// recall gives up h when a recall for it arrives, unless its command has started. A waiting run is dropped. An
// announced one is returned instead, because a shard of an earlier release forgets the recall when it reads
// the announcement, and would end a dropped run.
func (r *heldRuns) recall(h *held.Run, reason string, out *effects) {
	switch h.Stage {
	case held.Waiting:
		r.drop(h, reason, out)
	case held.Starting, held.Ready:
		r.pools.Named(h.Queue).RestoreTurn(h)
		r.returnRun(h, reason, out)
	case held.Claiming, held.Running, held.Ended, held.Settling:
	}
}

// cancel ends h when a cancel for it arrives. A waiting run is dropped, an announced one finishes as
// cancelled, and a running command is killed. A run whose claim is still open is dropped when that is
// committed.
func (r *heldRuns) cancel(h *held.Run, reason string, out *effects) {
	switch h.Stage {
	case held.Waiting:
		r.drop(h, reason, out)
	case held.Starting, held.Ready:
		r.cancelUnexecuted(h, reason, out)
	case held.Running:
		r.kill(h, run.StateCancelled, reason, out)
	case held.Claiming, held.Ended, held.Settling:
	}
}
