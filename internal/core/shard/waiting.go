package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// submit takes a new run. It waits if its job has needs. Otherwise the caller must call admit.
func (s *Shard) submit(j *shardJob, d jobstate.Deferred, known []run.Known, now time.Time) {
	if j.declaresLinks() {
		s.link(j, now) // during a load, the state may not fit the definition yet
	}
	if j.st.Links != nil {
		s.write(j)
		j.track(&d, now)
	}
	if j.awaitsNeeds(d.Override) {
		s.await(j, d, known, now)
	} else {
		d.Ready = jobstate.ReadyAt(d.Trigger, now)
		s.arrivals = append(s.arrivals, d)
	}
}

// awaitNewNeeds lets a, which was ready before its job got a need, wait for that.
func (s *Shard) awaitNewNeeds(j *shardJob, a *jobstate.Active, now time.Time) {
	d := jobstate.Deferred{ID: a.ID, Due: a.Due, Trigger: a.Trigger, Backfill: a.Backfill, Override: withoutKeptDefinition(a), Late: a.Late}
	if b := j.st.FindBackfill(a.Backfill); b != nil {
		b.Progress.Begun--
	}
	s.settled(a)
	j.st.Remove(a.ID)
	s.submit(j, d, nil, now)
}

// awaitsNeeds reports whether a run of j with these settings has yet to wait for the job's needs.
func (j *shardJob) awaitsNeeds(o *jobstate.Override) bool {
	return j.def != nil && j.def.Waits() && !o.MetNeeds()
}

// await lets d wait for its needs. At the limit a request is refused. A due time takes the place of
// the oldest blocked run, so that runs that are stuck never keep it from running.
func (s *Shard) await(j *shardJob, d jobstate.Deferred, known []run.Known, now time.Time) {
	l := j.st.Links
	counts := func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() }
	if d.Backfill == "" && l.CountWaiting(counts) >= s.cfg.Limits.Waiting {
		if d.Trigger.Manual() {
			s.skipRun(j, d, run.ReasonNeedsFull, now)
			return
		}
		oldest := cmp.Or(l.FirstWaiting(func(w *jobstate.Waiting) bool { return counts(w) && l.GivesWay(w) }), l.FirstWaiting(counts))
		s.skipWaiting(j, oldest.ID, cmp.Or(oldest.Skip, run.ReasonNeedsFull), oldest.FailedNeed(), now)
	}
	at := l.CountWaiting(func(w *jobstate.Waiting) bool { return !w.Due.After(d.Due) })
	l.Waiting = slices.Insert(l.Waiting, at, jobstate.Waiting{
		ID: d.ID, Due: d.Due.UTC(), Trigger: d.Trigger, Backfill: d.Backfill, Override: d.Override, Late: d.Late,
		Since: now.UTC(), Until: l.Until(now, j.needsTimeout()),
	})
	w := &l.Waiting[at]
	j.revise(w, d.Override.MetBefore())
	j.takeKnown(w, known)
	s.event(j.eventOnWaiting(w, nil), now)
	s.query(j, w, now)
}

func (j *shardJob) needsTimeout() time.Duration {
	return cmp.Or(j.def.NeedsTimeout, job.DefaultNeedsTimeout)
}

// revise lets w wait for the needs that j has now. Those that it had before stay met if they are. A
// requested run has no previous due time.
func (j *shardJob) revise(w *jobstate.Waiting, before []job.Need) {
	var unmet []jobstate.Unmet
	for _, need := range j.st.Links.Needs {
		switch i := w.IndexOfUnmet(need.Job); {
		case need.Job == j.name && (w.Trigger == run.TriggerManual || w.Trigger.Manual() && !j.schedules(w.Due)):
		case !slices.Contains(before, need):
			unmet, w.Met = append(unmet, jobstate.Unmet{Job: need.Job}), time.Time{}
		case i >= 0:
			unmet = append(unmet, jobstate.Unmet{Job: need.Job, Known: w.Unmet[i].Known, Chain: w.Unmet[i].Chain})
		}
	}
	w.Unmet, w.Failure = unmet, nil
	j.passOnHold(w)
}

// passOnHold lets the dependants of j see what holds w up.
func (j *shardJob) passOnHold(w *jobstate.Waiting) {
	if e := j.st.Links.Pending(w.ID, w.Due); e != nil {
		e.Hold, e.Failure = w.Hold(), passedOn(w.Failure, j.name)
	}
}

// eventOnWaiting returns the event that says that w waits, with the news about one need, if any.
func (j *shardJob) eventOnWaiting(w *jobstate.Waiting, news *run.NeedStatus) run.Event {
	ev := run.Event{
		Type: run.EventDeferred, Job: j.name, Run: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill,
		Reason: run.ReasonNeeds, Until: w.Until, Need: news, OtherParams: j.hasOtherParams(w.Backfill, w.Override),
	}
	if j.def != nil {
		ev.Cluster = j.def.Cluster
	}
	return ev
}

// expire skips w, whose time is up.
func (s *Shard) expire(j *shardJob, w *jobstate.Waiting, now time.Time) {
	switch {
	case now.Sub(w.Until) > grace, w.Until.Before(s.loadedAt): // nobody was deciding, so the needs may be met without an answer
		s.write(j)
		if w.Until = j.st.Links.Until(now, retryEvery); !w.Blocked() { // and its needs are catching up
			w.Until = instant.Latest(w.Until, j.st.Links.Until(now, j.needsTimeout()))
		}
		s.query(j, w, now)
	case w.Skip != "":
		s.skipWaiting(j, w.ID, w.Skip, w.SkipNeed, now)
	case w.Failure != nil:
		s.skipFailed(j, w, now)
	default:
		s.skipWaiting(j, w.ID, run.Detailed(run.ReasonNeedsTimeout, w.Unmet[0].Job), nil, now)
	}
}

// skipFailed skips w, which a failure holds up.
func (s *Shard) skipFailed(j *shardJob, w *jobstate.Waiting, now time.Time) {
	s.skipWaiting(j, w.ID, run.Detailed(run.ReasonUpstreamFailed, jobstate.NearestNeed(w.Failure)), w.FailedNeed(), now)
}

// skipConfirmed is like skipWaiting, but waits until it is known whether the due time counts. Otherwise
// a holiday would be recorded as lost, also by a backfill, and the dependants of j would be skipped for it.
func (s *Shard) skipConfirmed(j *shardJob, w *jobstate.Waiting, reason string, status *run.NeedStatus, now time.Time) {
	l := j.st.Links
	mayNotCount := l.Unconfirmed(w) || w.Backfill != "" && l.AwaitsFollowed(w)
	if !mayNotCount {
		s.skipWaiting(j, w.ID, reason, status, now)
	} else if w.Skip == "" {
		w.Skip, w.SkipNeed = reason, status
	}
}

// skipWaiting skips a waiting run. status is the need that is the reason, if any.
func (s *Shard) skipWaiting(j *shardJob, id run.ID, reason string, status *run.NeedStatus, now time.Time) {
	s.write(j)
	if w := *j.st.Links.FindWaiting(id); w.Override.Timer() != "" && j.def != nil && reason != run.ReasonCancelled && reason != run.ReasonDeleted {
		j.st.Links.StopWaiting(id)
		s.giveUpTimer(j, jobstate.Deferred{ID: id, Due: w.Due, Trigger: w.Trigger, Override: w.Override}, reason, now)
		return
	}
	ev := j.eventOnWaiting(j.st.Links.FindWaiting(id), status)
	ev.Type, ev.State, ev.Reason, ev.Until = run.EventSkipped, run.StateSkipped, reason, time.Time{}
	j.st.Links.StopWaiting(id)
	if b := j.st.FindBackfill(ev.Backfill); b != nil {
		b.Progress.Begun++
		b.Progress.Ended(run.StateSkipped)
	}
	s.event(ev, now)
	s.notifySkipped(j, &ev, now)
}

// skipAllWaiting skips the waiting runs of j that fit.
func (s *Shard) skipAllWaiting(j *shardJob, reason string, fits func(*jobstate.Waiting) bool, now time.Time) {
	if j.st.Links == nil {
		return
	}
	for _, w := range slices.Clone(j.st.Links.Waiting) {
		if fits(&w) {
			s.skipWaiting(j, w.ID, reason, nil, now)
		}
	}
}
