package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/backfills"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/shard/timers"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// requests is the layer that carries out the records of the commands topic.
type requests struct {
	store     *store.Store
	runs      *runs.Runs
	timers    *timers.Timers
	backfills *backfills.Backfills
	drains    *drains
	due       *dueTimes
}

// take carries out a request once, or records why it cannot.
func (rq *requests) take(r run.Request, now time.Time) {
	if r.Type == run.RequestDiscard {
		rq.discard(r, now)
		return
	}
	if r.Type == run.RequestDrain {
		rq.drains.request(&r, now)
		return
	}
	if r.Type == run.RequestAcceptClock { // Shard.checkClock has taken it
		return
	}
	j := rq.store.Job(r.Job)
	switch {
	case j != nil && j.State.HasSeen(r.ID):
		return
	case rq.store.IsAside(r.Job):
		rq.store.RefuseRequest(r, rq.store.WhyAside(r.Job), now)
		return
	case j == nil || j.Def == nil && r.Type != run.RequestCancel:
		rq.store.RefuseRequest(r, run.ReasonUnknownJob, now)
		return
	case r.Type != run.RequestCancel && !r.IsFor(j.State.Created):
		rq.store.RefuseRequest(r, run.ReasonDeleted, now)
		return
	case rq.timers.RequeueAsTimer(j, &r, now):
		return
	}
	j.State.MarkSeen(r.ID, now)
	rq.store.Write(j)
	if dues, repeats := r.Repeats(); repeats {
		dues.To = instant.Earliest(dues.To, now)
		rq.store.Clock(j).NoteRepeat(dues)
	}
	switch r.Type {
	case run.RequestRun:
		rq.requestRun(j, r, now)
	case run.RequestRequeue, run.RequestReplay:
		rq.repeat(j, r, now)
	case run.RequestPause, run.RequestResume, run.RequestSkip, run.RequestMute:
		rq.due.adjust(j, &r, now)
	case run.RequestHold:
		rq.hold(j, &r, now)
	case run.RequestRelease:
		j.State.Release(r.Hold, now)
	case run.RequestCancel:
		rq.cancel(j, r.Run, now)
	case run.RequestMarkSucceeded:
		rq.runs.MarkSucceeded(j, r, now)
	case run.RequestBackfill:
		rq.backfills.Request(j, r, now)
	case run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel:
		rq.backfills.Control(j, r, now)
	case run.RequestTimer:
		rq.timers.Request(j, r, now)
	case run.RequestRemoveHost:
		rq.runs.RemoveHosts(j, r.Hosts, now)
	case run.RequestDiscard, run.RequestDrain, run.RequestAcceptClock: // handled above
	}
}

// hold begins a named hold, and takes back the runs that could still start.
func (rq *requests) hold(j *store.Job, r *run.Request, now time.Time) {
	switch {
	case r.Hold == "":
		rq.store.RefuseRequest(*r, run.ReasonInvalidRequest, now)
	case !j.State.HasRoomForHold(r.Hold):
		rq.store.RefuseRequest(*r, run.ReasonHoldsFull, now)
	default:
		r.At = instant.Earliest(r.At, now) // or the clock of the sender could put off the warning about a forgotten hold
		j.State.Adjust(r)
		rq.runs.RecallAll(j, run.ReasonHeld, now)
	}
}

// cancel ends a run, also if it waits among the timers.
func (rq *requests) cancel(j *store.Job, id run.ID, now time.Time) {
	rq.timers.UnparkForCancel(j, id, now)
	if j.State.Find(id) == nil {
		rq.timers.CancelRequeue(j, id, now)
	}
	rq.runs.Cancel(j, id, now)
}

// discard records that a dead run will not run again. The job may have been
// deleted since.
func (rq *requests) discard(r run.Request, now time.Time) {
	if j := rq.store.Job(r.Job); j != nil && !rq.store.IsAside(r.Job) {
		if j.State.HasSeen(r.ID) {
			return
		}
		j.State.MarkSeen(r.ID, now)
		j.State.MarkSeen(runs.DiscardOf(r.Run), now)
		rq.store.Write(j)
	}
	if r.Run == "" {
		return
	}
	rq.store.ApplyResult(run.Event{
		Type: run.EventDiscarded, Job: r.Job, Run: r.Run, Due: r.Due.UTC(), State: run.StateDead, AskedBy: r.By,
	}, now)
}
