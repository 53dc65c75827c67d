package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// Package dispatch says who holds a run, and whether it may be dispatched again. This file describes
// runs to it, and applies its verdicts.

// judgeDispatches applies a membership snapshot to the runs that were recalled from queues, and to those that workers hold.
func (rp *reports) judgeDispatches(visit store.Visit, now time.Time) {
	rp.judgeAll(rp.recalled.Sorted(), recalledFromQueue, now)
	rp.forgetSecondClaims()
	concerned := visit.Where(func(j *store.Job) bool { return j.Count(rp.snapshotConcerns) > 0 })
	for _, j := range concerned { // the tracker counts the snapshots in a row
		rp.store.Revisit(j)
	}
	rp.judgeAll(concerned, rp.snapshotConcerns, now)
}

// judgeAll judges the runs that fit, in the order of their jobs.
func (rp *reports) judgeAll(jobs []*store.Job, fits func(*jobstate.Active) bool, now time.Time) {
	jobs = slices.DeleteFunc(jobs, func(j *store.Job) bool { return rp.store.IsAside(j.Name) })
	pending := rp.pendingRecalls()
	for _, j := range jobs {
		for _, id := range store.Unfinished(j.State, fits) {
			a := j.State.Find(id)
			if a == nil { // the end of an earlier run has ended it
				continue
			}
			v := rp.tracker.Judge(tracked(j, a, pending, now), now)
			rp.applyVerdict(j, a, &v, now)
		}
	}
}

func (rp *reports) snapshotConcerns(a *jobstate.Active) bool {
	if a.Phase != phase.Claimed {
		return a.WithWorker()
	}
	return rp.tracker.Concerns(&dispatch.Run{Key: a.Key(), Phase: a.Phase, Holder: holderOf(a)})
}

// pendingRecalls returns the dispatches about which this Step tells workers something.
func (rp *reports) pendingRecalls() map[run.Key]bool {
	keys := make(map[run.Key]bool, len(rp.store.Out.Control))
	for _, c := range rp.store.Out.Control {
		keys[run.Key{ID: c.Run, Fence: c.Fence}] = true
	}
	return keys
}

// tracked describes the latest dispatch of a.
func tracked(j *store.Job, a *jobstate.Active, pending map[run.Key]bool, now time.Time) dispatch.Run {
	r := dispatch.Run{
		Key: a.Key(), Phase: a.Phase, NotBefore: a.NotBefore, Holder: holderOf(a),
		Pin:      pinOf(j, a, now),
		Outlives: j.Outlives(a),
		Unknown:  !a.Silent.IsZero(),
	}
	switch {
	case !a.Recalled():
	case pending[a.Key()]:
		r.Recall = dispatch.RecallPending
	default:
		r.Recall = dispatch.RecallCommitted
	}
	return r
}

func holderOf(a *jobstate.Active) dispatch.Holder {
	return dispatch.Holder{Worker: a.Holder, Incarnation: a.Incarnation, Heartbeat: a.Heartbeat, Claim: a.Claim}
}

// applyVerdict carries out a verdict about a.
func (rp *reports) applyVerdict(j *store.Job, a *jobstate.Active, v *dispatch.Verdict, now time.Time) {
	if v.Started {
		rp.store.Write(j)
		a.Note(&run.Event{Type: run.EventStarting, By: a.Holder, Incarnation: a.Incarnation})
	}
	switch v.Do {
	case dispatch.Keep:
	case dispatch.Recall:
		rp.store.Touch(j)
		rp.runs.Recall(j, a, v.Reason, now)
	case dispatch.Withdraw:
		rp.withdrawn(j, a, now)
	case dispatch.Lose:
		rp.lose(j, a, v, now)
	case dispatch.PassOn:
		rp.store.Write(j)
		a.AssignTo(v.Claim)
	case dispatch.MarkUnknown:
		rp.markUnknown(j, a, now)
	case dispatch.MarkKnown:
		rp.store.Write(j)
		a.NoteSuspended(a.Silent, now)
		a.Silent = time.Time{}
	}
}

// withdrawn takes a, which no worker can start any more, off its queue.
func (rp *reports) withdrawn(j *store.Job, a *jobstate.Active, now time.Time) {
	rp.store.Touch(j)
	ev := rp.runs.EventOn(j, a, run.EventWithdrawn)
	ev.Reason = cmp.Or(a.Cancel, a.Recall)
	rp.store.Event(ev, now)
	rp.dropped(j, a, a.Recall, now)
}

// lose takes a from a worker that is gone. If a has not started, or another worker can
// adopt it, the shard places it again. Otherwise the job's on_lost decides.
func (rp *reports) lose(j *store.Job, a *jobstate.Active, v *dispatch.Verdict, now time.Time) {
	rp.store.Touch(j)
	ev := rp.runs.EventOn(j, a, run.EventLost)
	ev.Reason, ev.State = v.Reason, a.State()
	rp.store.Event(ev, now)
	switch {
	case a.Phase == phase.Running:
		rp.loseStarted(j, a, v, now)
	case a.Cancel == "" && runs.DispatchesAgain(a.Recall):
		rp.runs.TakeBack(j, a, v.LastHeard, now)
	default:
		rp.dropped(j, a, a.Recall, now)
	}
}

func (rp *reports) loseStarted(j *store.Job, a *jobstate.Active, v *dispatch.Verdict, now time.Time) {
	handedOver := rp.runs.HandOver(j, a, now)
	if handedOver {
		return
	}
	if v.MayContinue {
		rp.cancelIfSuperseded(j, a, now)
	}
	lost, origin := *a, j.State.OriginOf(a)
	rp.runs.RetryLost(j, a, &run.Outcome{State: run.StateLost, ExitCode: -1, Reason: v.Reason}, now)
	// A worker that is cut off kills the commands whose runs are retried.
	if v.MayContinue && j.State.Find(lost.ID) == nil {
		rp.store.Write(j)
		j.State.AddLostCommand(&lost, origin, now)
	}
}

// noteRefused passes on a report that does not count now, but may count later.
func (rp *reports) noteRefused(j *store.Job, ev *run.Event) {
	if a := j.State.FindDispatch(ev.Key()); a != nil && a.Phase == phase.Claimed {
		rp.tracker.NoteOtherWorker(ev)
	}
	rp.tracker.NoteUnknownDispatch(*ev, j.State.Fence)
}

// forgetSecondClaims drops the claims of runs that have started, ended or been taken back.
func (rp *reports) forgetSecondClaims() {
	for _, claim := range rp.tracker.SecondClaims() {
		var a *jobstate.Active
		if j := rp.store.Job(claim.Job); j != nil {
			a = j.State.FindDispatch(claim.Key())
		}
		if a == nil || a.Phase != phase.Claimed {
			rp.tracker.ForgetSecondClaims(claim.Key())
		}
	}
}

// followStart handles the announcement of a start. If it makes another worker the holder, the first one must not start a.
func (rp *reports) followStart(j *store.Job, a *jobstate.Active, starting *run.Event, now time.Time) {
	if a.Phase != phase.Claimed {
		return
	}
	v := rp.tracker.JudgeStart(starting)
	if v.Do == dispatch.PassOn {
		rp.store.TellWorkers(run.Control{
			Type: run.ControlRecall, At: now.UTC(), Cluster: a.Cluster, Member: a.Holder,
			Run: a.ID, Fence: a.Fence, Reason: run.ReasonNotHeld,
		})
	}
	rp.applyVerdict(j, a, &v, now)
}

// killTakes is how long after its timeout and its stop_grace a command is surely gone.
const killTakes = time.Minute

// pinOf describes how long the shard waits for the host of a, or returns nil if a is not pinned. A person's
// cancel ends the wait, but not overlap: replace, whose new run would start beside it. A lock must not pass on
// while the command may go on, so for its holder only a cancel counts that was sent while a was unknown.
func pinOf(j *store.Job, a *jobstate.Active, now time.Time) *dispatch.Pin {
	if !runs.Pinned(j, a) {
		return nil
	}
	cancelCounts := a.Permit == nil || a.CancelledUnknown
	pin := &dispatch.Pin{Cancelled: a.Cancel == run.ReasonCancelled && cancelCounts, Exclusive: a.Permit != nil}
	if j.Defines(a) && j.RulesFor(a).Timeout > 0 {
		pin.Until = cmp.Or(a.Started, a.Silent, now).Add(j.RulesFor(a).Timeout + j.RulesFor(a).StopGrace + killTakes)
	}
	return pin
}

// markUnknown records that the result of a is unknown, because its host is silent.
func (rp *reports) markUnknown(j *store.Job, a *jobstate.Active, now time.Time) {
	a.Silent = now.UTC()
	rp.store.Write(j)
	if j.State.Watches(a) {
		rp.store.Notify(j, rp.store.Notices(j).Began(health.Unknown(a), now))
	}
}
