package backfills

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Request begins a backfill. It ends at the newest decided due time at the
// latest, because the schedule decides later ones.
func (bs *Backfills) Request(j *store.Job, r run.Request, now time.Time) {
	b := jobstate.Backfill{
		Progress: run.Progress{
			ID: r.ID, By: r.By, At: now.UTC(), From: r.From.UTC(), To: instant.Earliest(r.To, instant.Earliest(j.State.Through, now)).UTC(),
			OnlyMissed: r.OnlyMissed, Parallel: cmp.Or(r.Parallel, run.DefaultParallel), Phase: run.PhaseRunning,
			Chain: r.Chain, IgnoreNeeds: r.IgnoreNeeds,
		},
		Ranges: r.Ranges, Known: r.Known, NotDue: r.NotDue,
	}
	reason := ""
	params, err := j.Def.Params.Resolve(r.Params)
	b.Progress.Params = params
	lacksDueTimes := !j.DueTimes().Exist() && !j.AwaitsTiming()
	switch {
	case lacksDueTimes || r.From.IsZero() || r.To.Before(r.From) || !inOrder(r):
		reason = run.ReasonInvalidRequest
	case len(j.State.Backfills) >= run.MaxBackfills:
		reason = run.ReasonBackfillsFull
	case err != nil:
		reason = runs.InvalidParams(err)
	case len(params)+len(r.Known) > 0 && j.State.OwnBytes()+(&jobstate.Override{Params: params}).Size()+run.KnownBytes(r.Known) > run.MaxOverrideBytes:
		reason = run.ReasonOwnFull
	}
	if reason != "" {
		b.Progress.Phase = run.PhaseCancelled
		bs.chainBackfill(j, &b, time.Unix(1, 0), now)
		bs.report(j, &b, r.By, reason, now)
		return
	}
	if len(b.Ranges) == 0 {
		b.Ranges = []run.Range{{From: b.Progress.From, To: b.Progress.To}}
	}
	j.State.Backfills = append(j.State.Backfills, b)
	if len(r.Past) > 0 {
		j.State.Past = j.State.Earlier().With(past.Before(r.Past, j.State.ScheduledSince())...)
	}
	if j.LacksCalendars() {
		bs.store.Inherit(j)
	}
	bs.chainBackfill(j, &b, time.Time{}, now)
	bs.report(j, &b, r.By, "", now)
	bs.adoptAll(j, j.State.FindBackfill(r.ID), now)
}

// inOrder reports whether the ranges of the request are in order, do not touch
// each other, and are not too many.
func inOrder(r run.Request) bool {
	last := r.From.Add(-1)
	for _, part := range r.Ranges {
		if !part.From.After(last) || part.To.Before(part.From) || part.To.After(r.To) {
			return false
		}
		last = part.To
	}
	return len(r.Ranges) <= run.MaxRanges && r.Parallel >= 0 && r.Parallel <= run.MaxParallel
}

// Control pauses, resumes or cancels a backfill. Runs that were already
// dispatched continue.
func (bs *Backfills) Control(j *store.Job, r run.Request, now time.Time) {
	b := j.State.FindBackfill(r.Backfill)
	if b == nil || b.Progress.Phase == run.PhaseCancelled {
		return
	}
	phase := run.PhaseRunning
	switch r.Type {
	case run.RequestBackfillPause:
		phase = run.PhasePaused
	case run.RequestBackfillCancel:
		phase = run.PhaseCancelled
	case run.RequestBackfillResume, run.RequestRun, run.RequestPause, run.RequestResume, run.RequestCancel,
		run.RequestRequeue, run.RequestReplay, run.RequestDiscard, run.RequestMarkSucceeded, run.RequestBackfill, run.RequestRemoveHost, run.RequestTimer,
		run.RequestSkip, run.RequestMute, run.RequestDrain, run.RequestAcceptClock, run.RequestHold, run.RequestRelease:
	}
	if b.Progress.Phase == phase {
		return
	}
	if phase == run.PhaseCancelled {
		bs.cancel(j, b, r.By, "", now)
	} else {
		b.Progress.Phase = phase
		bs.explainRunsAgain(j, b)
		bs.report(j, b, r.By, "", now)
	}
}

// explainRunsAgain calls ExplainAgain for the runs of b, whose pause begins or ends.
func (bs *Backfills) explainRunsAgain(j *store.Job, b *jobstate.Backfill) {
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Waiting); i++ {
		if w := &j.State.Links.Waiting[i]; w.Backfill == b.Progress.ID {
			bs.runs.ExplainAgain(w)
		}
	}
}

// cancel lets b begin no further runs.
func (bs *Backfills) cancel(j *store.Job, b *jobstate.Backfill, by, reason string, now time.Time) {
	if due, more := j.NextOf(b); more {
		bs.chainBackfill(j, b, due, now)
	}
	if b.Paused() {
		bs.explainRunsAgain(j, b)
	}
	b.Progress.Phase = run.PhaseCancelled
	bs.disown(j, b, now)
	bs.report(j, b, by, reason, now)
}

// CancelAll ends all backfills of j.
func (bs *Backfills) CancelAll(j *store.Job, reason string, now time.Time) {
	for i := range j.State.Backfills {
		bs.store.Write(j)
		bs.cancel(j, &j.State.Backfills[i], "", reason, now)
	}
	j.State.Backfills = nil
}

// report writes the progress of b to the ledger.
func (bs *Backfills) report(j *store.Job, b *jobstate.Backfill, by, reason string, now time.Time) {
	progress := b.Progress
	ev := run.Event{
		Type: run.EventBackfill, Job: j.State.Job, Backfill: progress.ID, Progress: &progress, AskedBy: by, Reason: reason,
	}
	if j.Def != nil {
		ev.Cluster = j.Def.Cluster
	}
	bs.store.Event(ev, now)
	if progress.Phase == run.PhaseDone || progress.Phase == run.PhaseCancelled {
		bs.chainDone(j, b, now)
	}
}
