package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A backfill runs the due times of past periods. The state of the job only
// contains how far it has come. Only a few of its runs are unfinished at a
// time, so a year of hourly runs needs no more room than a day. Scheduled runs
// have priority.

// maxPassed is the maximum number of due times that are passed over at a time.
const maxPassed = 1000

// requestBackfill begins a backfill. It ends at the newest decided due time at the
// latest, because the schedule decides later ones.
func (s *Shard) requestBackfill(j *shardJob, r run.Request, now time.Time) {
	b := jobstate.Backfill{
		Progress: run.Progress{
			ID: r.ID, By: r.By, At: now.UTC(), From: r.From.UTC(), To: instant.Earliest(r.To, instant.Earliest(j.st.Through, now)).UTC(),
			OnlyMissed: r.OnlyMissed, Parallel: cmp.Or(r.Parallel, run.DefaultParallel), Phase: run.PhaseRunning,
			Chain: r.Chain, IgnoreNeeds: r.IgnoreNeeds,
		},
		Ranges: r.Ranges, Known: r.Known, NotDue: r.NotDue,
	}
	reason := ""
	params, err := j.def.Params.Resolve(r.Params)
	b.Progress.Params = params
	switch {
	case j.sched == nil && !j.awaitsTiming() || r.From.IsZero() || r.To.Before(r.From) || !inOrder(r):
		reason = run.ReasonInvalidRequest
	case len(j.st.Backfills) >= run.MaxBackfills:
		reason = run.ReasonBackfillsFull
	case err != nil:
		reason = invalidParams(err)
	case len(params)+len(r.Known) > 0 && j.st.OwnBytes()+(&jobstate.Override{Params: params}).Size()+run.KnownBytes(r.Known) > run.MaxOverrideBytes:
		reason = run.ReasonOwnFull
	}
	if reason != "" {
		b.Progress.Phase = run.PhaseCancelled
		s.chainBackfill(j, &b, time.Unix(1, 0), now)
		s.reportBackfill(j, &b, r.By, reason, now)
		return
	}
	if len(b.Ranges) == 0 {
		b.Ranges = []run.Range{{From: b.Progress.From, To: b.Progress.To}}
	}
	j.st.Backfills = append(j.st.Backfills, b)
	if j.lacksCalendars() {
		s.inherit(j)
	}
	s.chainBackfill(j, &b, time.Time{}, now)
	s.reportBackfill(j, &b, r.By, "", now)
	s.adoptAll(j, j.st.FindBackfill(r.ID), now)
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

// controlBackfill pauses, resumes or cancels a backfill. Runs that were already
// dispatched continue.
func (s *Shard) controlBackfill(j *shardJob, r run.Request, now time.Time) {
	b := j.st.FindBackfill(r.Backfill)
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
		run.RequestSkip, run.RequestMute, run.RequestDrain:
	}
	if b.Progress.Phase == phase {
		return
	}
	if phase == run.PhaseCancelled {
		s.cancelBackfill(j, b, r.By, "", now)
	} else {
		b.Progress.Phase = phase
		s.explainRunsAgain(j, b)
		s.reportBackfill(j, b, r.By, "", now)
	}
}

// explainRunsAgain calls explainAgain for the runs of b, whose pause begins or ends.
func (s *Shard) explainRunsAgain(j *shardJob, b *jobstate.Backfill) {
	for i := 0; j.st.Links != nil && i < len(j.st.Links.Waiting); i++ {
		if w := &j.st.Links.Waiting[i]; w.Backfill == b.Progress.ID {
			s.explainAgain(w)
		}
	}
}

// cancelBackfill lets b begin no further runs.
func (s *Shard) cancelBackfill(j *shardJob, b *jobstate.Backfill, by, reason string, now time.Time) {
	if due, more := j.nextOf(b); more {
		s.chainBackfill(j, b, due, now)
	}
	if b.Paused() {
		s.explainRunsAgain(j, b)
	}
	b.Progress.Phase = run.PhaseCancelled
	s.disown(j, b, now)
	s.reportBackfill(j, b, by, reason, now)
}

// reportBackfill writes the progress of b to the ledger.
func (s *Shard) reportBackfill(j *shardJob, b *jobstate.Backfill, by, reason string, now time.Time) {
	progress := b.Progress
	ev := run.Event{
		Type: run.EventBackfill, Job: j.st.Job, Backfill: progress.ID, Progress: &progress, AskedBy: by, Reason: reason,
	}
	if j.def != nil {
		ev.Cluster = j.def.Cluster
	}
	s.event(ev, now)
	if progress.Phase == run.PhaseDone || progress.Phase == run.PhaseCancelled {
		s.chainDone(j, b, now)
	}
}

// advanceBackfills dispatches runs of j's backfills, and ends the backfills that
// are complete.
func (s *Shard) advanceBackfills(j *shardJob, now time.Time) {
	for _, id := range backfillIDs(j.st) {
		for range run.MaxParallel {
			b := j.st.FindBackfill(id)
			due, ok := j.nextOf(b)
			if !ok || !s.mayDispatch(j, b, now) {
				break
			}
			s.backfillDue(j, b, due, now)
			s.admit(j, now)
			if _, more := j.nextOf(b); !more {
				s.chainDone(j, b, now)
			}
		}
		b := j.st.FindBackfill(id)
		if !j.hasFinished(b) {
			continue
		}
		if b.Progress.Phase != run.PhaseCancelled {
			b.Progress.Phase = run.PhaseDone
		}
		s.reportBackfill(j, b, "", "", now)
		j.st.DropBackfill(id)
	}
}

func backfillIDs(st *jobstate.JobState) []string {
	ids := make([]string, len(st.Backfills))
	for i := range st.Backfills {
		ids[i] = st.Backfills[i].Progress.ID
	}
	return ids
}

// backfillDue begins the run for a due time, unless there is one already. It cancels the
// backfill if the job was edited and no longer accepts its parameters.
func (s *Shard) backfillDue(j *shardJob, b *jobstate.Backfill, due, now time.Time) {
	if _, err := j.def.Params.Carry(b.Progress.Params); err != nil {
		s.cancelBackfill(j, b, b.Progress.By, invalidParams(err), now)
		return
	}
	b.Progress.Through = due.UTC()
	if w := j.st.Links.FirstWaiting(func(w *jobstate.Waiting) bool {
		return w.Due.Equal(due) && (w.Backfill == b.Progress.ID || j.adopts(b, w))
	}); w != nil {
		if s.write(j); w.Backfill == b.Progress.ID || b.HasAdopted(due) {
			s.query(j, w, now) // tells the upstream jobs how far b has come
		} else {
			s.adopt(j, b, w, now)
		}
		return
	}
	limited := slices.IndexFunc(b.Known, func(k run.Known) bool { return len(k.Hosts) > 0 && k.Contains(due) })
	var since time.Time
	undone := b.Progress.OnlyMissed && j.counts(b) && !j.hasSucceeded(due)
	if limited >= 0 || undone { // an earlier success may have missed these hosts, or a chain may have undone it
		since = b.Progress.At
	}
	if j.except.Reason(due) != "" || b.HasAdopted(due) || b.Progress.OnlyMissed && j.ran(due, since, !j.counts(b)) {
		s.write(j) // no event says that it was passed over
		return
	}
	d := jobstate.Deferred{ID: run.NewID(j.st.Job, due, b.Progress.ID), Due: due.UTC(), Trigger: run.TriggerBackfill, Backfill: b.Progress.ID}
	if b.Progress.IgnoreNeeds && j.def.Waits() {
		d.Override = &jobstate.Override{NeedsMet: true}
	}
	if limited >= 0 {
		d.Override = &jobstate.Override{NeedsMet: d.Override != nil, Hosts: sortedSet(b.Known[limited].Hosts)}
		s.write(j)
	}
	s.submit(j, d, b.Known, now)
}

// ran reports whether a due time has an unfinished run, or one that recently succeeded, and not before since.
// It only looks at the runs with other parameters, or only at those without.
func (j *shardJob) ran(due, since time.Time, otherParams bool) bool {
	for r := range j.unfinishedRuns {
		if r.Due.Equal(due) && j.hasOtherParams(r.Backfill, r.Override) == otherParams {
			return true
		}
	}
	return slices.ContainsFunc(j.st.Recent, func(r jobstate.Summary) bool {
		return r.Due.Equal(due) && r.OtherParams == otherParams && r.State == run.StateSucceeded && !r.EndedAt.Before(since)
	})
}

// hasSucceeded reports whether the dependants of j see a success for a due time.
func (j *shardJob) hasSucceeded(due time.Time) bool {
	if j.st.Links == nil {
		return j.ran(due, time.Time{}, false)
	}
	e := j.st.Links.Results.Find(due)
	return e != nil && e.Succeeded()
}

// nextOf returns the next due time of b. It leaves out those that calendars and
// blackouts exclude, unless more than maxPassed of them follow each other.
func (j *shardJob) nextOf(b *jobstate.Backfill) (time.Time, bool) {
	if j.sched == nil || b.Progress.Phase == run.PhaseCancelled {
		return time.Time{}, false
	}
	for _, part := range b.Ranges {
		if !part.To.After(b.Progress.Through) {
			continue
		}
		due, ok := j.sched.Next(instant.Latest(part.From.Add(-1), b.Progress.Through))
		for walked := 0; ok && !due.After(instant.Earliest(part.To, b.Progress.To)); walked++ {
			if j.except.Reason(due) == "" || walked == maxPassed {
				return due, true
			}
			due, ok = j.sched.Next(due)
		}
	}
	return time.Time{}, false
}

// unfinishedOf returns how many runs of b have begun and not ended, or wait for their needs.
func (j *shardJob) unfinishedOf(b *jobstate.Backfill) int {
	return b.Progress.Unfinished() + j.st.Links.CountWaiting(func(w *jobstate.Waiting) bool { return w.Backfill == b.Progress.ID })
}

// hasFinished reports whether b has no due time and no unfinished run left.
func (j *shardJob) hasFinished(b *jobstate.Backfill) bool {
	if j.unfinishedOf(b) > 0 || j.awaitsTiming() && b.Progress.Phase != run.PhaseCancelled {
		return false
	}
	_, more := j.nextOf(b)
	return !more
}

// mayDispatch reports whether b may make its next run. A worker must have a slot for it.
func (s *Shard) mayDispatch(j *shardJob, b *jobstate.Backfill, now time.Time) bool {
	if due, _ := j.nextOf(b); b.HasAdopted(due) {
		return true // it has its run already
	}
	if b.Progress.Phase != run.PhaseRunning || b.Progress.Unfinished() >= b.Progress.Parallel || s.heldByNeeds(j, b) {
		return false
	}
	hasSlot := s.placer.Capacity(placement.TargetOf(j.def)).Left > 0
	return hasSlot && s.offer(j, admission.Backfill, now).Do == admission.Start // a repair waits for a blackout as a run, which explains it
}

// backfillsReady reports whether advanceBackfills has something to do now.
func (s *Shard) backfillsReady(j *shardJob, now time.Time) bool {
	if j.def == nil {
		return false
	}
	for i := range j.st.Backfills {
		b := &j.st.Backfills[i]
		if _, more := j.nextOf(b); more && s.mayDispatch(j, b, now) || !more && j.hasFinished(b) {
			return true
		}
	}
	return false
}

// wakeBackfills wakes the jobs whose backfills can continue, because the latest
// heartbeats report free slots.
func (s *Shard) wakeBackfills(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(s.backfilling)) {
		j := s.backfilling[name]
		s.open(j)
		if s.aside[j.name] == "" && s.backfillsReady(j, now) {
			s.touch(j)
		}
	}
}

// cancelBackfills ends all backfills of j, whose job was deleted.
func (s *Shard) cancelBackfills(j *shardJob, now time.Time) {
	for i := range j.st.Backfills {
		s.cancelBackfill(j, &j.st.Backfills[i], "", run.ReasonDeleted, now)
	}
	j.st.Backfills = nil
}
