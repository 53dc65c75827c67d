package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Waiting is a run of a job with needs that has not begun. It is on no queue and counts as no overlap.
// It waits for its needs, and then for its turn (release.go).
type Waiting struct {
	ID       run.ID      `json:"run"`
	Due      time.Time   `json:"due"`
	Trigger  run.Trigger `json:"trigger"`
	Backfill string      `json:"backfill,omitempty"`
	Override *Override   `json:"own,omitempty"`

	// Since is when it began to wait. Until is when it is skipped, unless Unmet is empty by then.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until"`
	Unmet []Unmet   `json:"unmet,omitempty"`
	// Failure is a failed run that holds it up. Expected is when its needs will probably be met.
	Failure  *run.Failure `json:"failure,omitempty"`
	Expected run.Estimate `json:"expected,omitzero"`
	// Skip is the reason for which it is skipped once its due time is confirmed, and SkipNeed the need
	// that the reason is about.
	Skip     string          `json:"skip,omitempty"`
	SkipNeed *run.NeedStatus `json:"skip_need,omitempty"`

	// Met is when its needs were met. NotBefore is the end of a blackout that holds it back.
	Met       time.Time `json:"met,omitzero"`
	NotBefore time.Time `json:"not_before,omitzero"`
	// Confirmed says that it was due before its job began to follow another, so it counts whatever that one says.
	Confirmed bool `json:"confirmed,omitzero"`
	// Late is as in Active.
	Late time.Duration `json:"late_ms,omitzero"`
}

// Unmet is a need that is not met.
type Unmet struct {
	Job string `json:"job"`
	// Status is the digest of the last status that the ledger has.
	Status string   `json:"status,omitempty"`
	Hold   run.Hold `json:"hold,omitzero"`
	// Known is as in run.Query. Chain is that of a backfill from which another has adopted the run.
	Known bool   `json:"known,omitzero"`
	Chain string `json:"chain,omitempty"`
}

// handlerSlack extends the timeout of a run that does not only need successes. Otherwise it would
// race with an upstream run that is skipped by the same timeout.
const handlerSlack = time.Minute

// Blocked reports whether w does not start unless somebody acts.
func (w *Waiting) Blocked() bool { return w.hold().Depth > 0 }

func (w *Waiting) hold() (all run.Hold) {
	for _, u := range w.Unmet {
		all.Busy = all.Busy || u.Hold.Busy || u.Hold.Depth == 0
		if u.Hold.Depth > 0 && (all.Depth == 0 || u.Hold.Depth < all.Depth) {
			all.Depth = u.Hold.Depth
		}
	}
	all.Busy = all.Busy && all.Depth > 0
	return all
}

// submit takes a new run: it lets it wait if its job has needs, and admits it otherwise.
func (s *Shard) submit(j *shardJob, d Deferred, known []run.Known, now time.Time) {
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
		s.proceed(j, d, now)
	}
}

// proceed takes a run that need not wait for other jobs.
func (s *Shard) proceed(j *shardJob, d Deferred, now time.Time) {
	if b := j.st.backfill(d.Backfill); b != nil {
		b.Progress.Begun++
		s.begin(j, d, now)
		return
	}
	s.admit(j, d, now)
}

// awaitsNeeds reports whether a run of j with these settings has yet to wait for the job's needs.
func (j *shardJob) awaitsNeeds(o *Override) bool {
	return j.def != nil && j.def.Waits() && (o == nil || !o.NeedsMet)
}

// backfills reports whether a backfill has made w, rather than adopted it.
func (w *Waiting) backfills() bool { return w.Trigger == run.TriggerBackfill }

// await lets d wait for its needs. At the limit a request is refused. A due time takes the place of
// the oldest blocked run, so that runs that are stuck never keep it from running.
func (s *Shard) await(j *shardJob, d Deferred, known []run.Known, now time.Time) {
	l := j.st.Links
	counts := func(w *Waiting) bool { return !w.backfills() }
	if d.Backfill == "" && l.countWaiting(counts) >= s.cfg.Limits.Waiting {
		if d.Trigger.Manual() {
			s.skipRun(j, d, run.ReasonNeedsFull, now)
			return
		}
		oldest := cmp.Or(l.firstWaiting(func(w *Waiting) bool { return counts(w) && w.Blocked() }), l.firstWaiting(counts))
		s.skipWaiting(j, oldest.ID, cmp.Or(oldest.Skip, run.ReasonNeedsFull), oldest.failedNeed(), now)
	}
	at := l.countWaiting(func(w *Waiting) bool { return !w.Due.After(d.Due) })
	l.Waiting = slices.Insert(l.Waiting, at, Waiting{
		ID: d.ID, Due: d.Due.UTC(), Trigger: d.Trigger, Backfill: d.Backfill, Override: d.Override,
		Since: now.UTC(), Until: l.until(now, j.needsTimeout()),
	})
	w := &l.Waiting[at]
	j.revise(w, nil)
	j.takeKnown(w, known)
	s.event(j.eventOnWaiting(w, nil), now)
	s.query(j, w, now)
}

func (j *shardJob) needsTimeout() time.Duration {
	return cmp.Or(j.def.NeedsTimeout, job.DefaultNeedsTimeout)
}

// until returns when a run that begins to wait now with this timeout is skipped.
func (l *Links) until(now time.Time, timeout time.Duration) time.Time {
	if slices.ContainsFunc(l.Needs, func(n job.Need) bool { return n.Result() != job.OnSuccess }) {
		timeout += handlerSlack
	}
	return now.Add(timeout).UTC()
}

// revise lets w wait for the needs that j has now. Those that it had before stay met if they are. A
// requested run has no previous due time.
func (j *shardJob) revise(w *Waiting, before []job.Need) {
	var unmet []Unmet
	for _, need := range j.st.Links.Needs {
		switch i := w.unmet(need.Job); {
		case need.Job == j.name && (w.Trigger == run.TriggerManual || w.Trigger.Manual() && !j.schedules(w.Due)):
		case !slices.Contains(before, need):
			unmet, w.Met = append(unmet, Unmet{Job: need.Job}), time.Time{}
		case i >= 0:
			unmet = append(unmet, Unmet{Job: need.Job, Known: w.Unmet[i].Known, Chain: w.Unmet[i].Chain})
		}
	}
	w.Unmet, w.Failure = unmet, nil
	j.passOnHold(w)
}

// passOnHold lets the dependants of j see what holds w up.
func (j *shardJob) passOnHold(w *Waiting) {
	if e := j.st.Links.Pending(w.ID, w.Due); e != nil {
		e.Hold, e.Failure = w.hold(), passedOn(w.Failure, j.name)
	}
}

func (w *Waiting) unmet(upstream string) int {
	return slices.IndexFunc(w.Unmet, func(u Unmet) bool { return u.Job == upstream })
}

// eventOnWaiting returns the event that says that w waits, with the news about one need, if any.
func (j *shardJob) eventOnWaiting(w *Waiting, news *run.NeedStatus) run.Event {
	ev := run.Event{
		Type: run.EventDeferred, Job: j.name, Run: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill,
		Reason: run.ReasonNeeds, Until: w.Until, Need: news,
	}
	if j.def != nil {
		ev.Cluster = j.def.Cluster
	}
	return ev
}

// expire skips w, whose time is up.
func (s *Shard) expire(j *shardJob, w *Waiting, now time.Time) {
	switch {
	case now.Sub(w.Until) > grace, w.Until.Before(s.loadedAt): // nobody was deciding, so the needs may be met without an answer
		s.write(j)
		if w.Until = j.st.Links.until(now, retryEvery); !w.Blocked() { // and its needs are catching up
			w.Until = latest(w.Until, j.st.Links.until(now, j.needsTimeout()))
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

// failedNeed returns the final status of the need through which a failure holds w up, or nil.
func (w *Waiting) failedNeed() *run.NeedStatus {
	if w.Failure == nil {
		return nil
	}
	status := &run.NeedStatus{Job: nearest(w.Failure), Result: run.ResultFailed, Verdict: run.VerdictNever, Failure: w.Failure, Blocked: true}
	if len(w.Failure.Via) > 0 {
		status.Result = run.ResultPending
	}
	return status
}

// skipFailed skips w, which a failure holds up.
func (s *Shard) skipFailed(j *shardJob, w *Waiting, now time.Time) {
	s.skipWaiting(j, w.ID, run.Detailed(run.ReasonUpstreamFailed, nearest(w.Failure)), w.failedNeed(), now)
}

// skipConfirmed is like skipWaiting, but waits until it is known whether the due time counts.
func (s *Shard) skipConfirmed(j *shardJob, w *Waiting, reason string, status *run.NeedStatus, now time.Time) {
	if !j.st.Links.unconfirmed(w) {
		s.skipWaiting(j, w.ID, reason, status, now)
	} else if w.Skip == "" {
		w.Skip, w.SkipNeed = reason, status
	}
}

// skipWaiting skips a waiting run. status is the need that is the reason, if any.
func (s *Shard) skipWaiting(j *shardJob, id run.ID, reason string, status *run.NeedStatus, now time.Time) {
	s.write(j)
	if w := *j.st.Links.waiting(id); w.Override.timerKey() != "" && j.def != nil && reason != run.ReasonCancelled && reason != run.ReasonDeleted {
		j.st.Links.stopWaiting(id)
		s.giveUpTimer(j, Deferred{ID: id, Due: w.Due, Trigger: w.Trigger, Override: w.Override}, reason, now)
		return
	}
	ev := j.eventOnWaiting(j.st.Links.waiting(id), status)
	ev.Type, ev.State, ev.Reason, ev.Until = run.EventSkipped, run.StateSkipped, reason, time.Time{}
	j.st.Links.stopWaiting(id)
	if b := j.st.backfill(ev.Backfill); b != nil {
		b.Progress.Begun++
		b.Progress.Ended(run.StateSkipped)
	}
	s.event(ev, now)
	s.notifyPassedOver(j, &ev, now)
}

// skipAllWaiting skips the waiting runs of j that fit.
func (s *Shard) skipAllWaiting(j *shardJob, reason string, fits func(*Waiting) bool, now time.Time) {
	if j.st.Links == nil {
		return
	}
	for _, w := range slices.Clone(j.st.Links.Waiting) {
		if fits(&w) {
			s.skipWaiting(j, w.ID, reason, nil, now)
		}
	}
}

// firstWaiting returns the first waiting run that fits, or nil. l may be nil.
func (l *Links) firstWaiting(fits func(*Waiting) bool) *Waiting {
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		if fits(&l.Waiting[i]) {
			return &l.Waiting[i]
		}
	}
	return nil
}

func (l *Links) waiting(id run.ID) *Waiting {
	return l.firstWaiting(func(w *Waiting) bool { return w.ID == id })
}

func (l *Links) stopWaiting(id run.ID) {
	l.Waiting = slices.DeleteFunc(l.Waiting, func(w Waiting) bool { return w.ID == id })
}

// countWaiting returns how many waiting runs fit. l may be nil.
func (l *Links) countWaiting(fits func(*Waiting) bool) (n int) {
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		if fits(&l.Waiting[i]) {
			n++
		}
	}
	return n
}
