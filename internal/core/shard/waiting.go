package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Waiting is a run whose needs are not met. It is on no queue and counts as no overlap. Once they
// are met, it is admitted like a due time that has just come.
type Waiting struct {
	ID       run.ID      `json:"run"`
	Due      time.Time   `json:"due"`
	Trigger  run.Trigger `json:"trigger"`
	Backfill string      `json:"backfill,omitempty"`
	Override *Override   `json:"own,omitempty"`

	// Until is when it is skipped, unless Unmet is empty by then.
	Until time.Time `json:"until"`
	Unmet []Unmet   `json:"unmet,omitempty"`
	// Failure is a failed run that holds it up. Expected is when its needs will probably be met.
	Failure  *run.Failure `json:"failure,omitempty"`
	Expected run.Estimate `json:"expected,omitzero"`
}

// Unmet is a need that is not met.
type Unmet struct {
	Job string `json:"job"`
	// Status is the digest of the last status that the ledger has.
	Status string `json:"status,omitempty"`
}

const (
	// MaxWaiting bounds the waiting runs of a job, apart from those of backfills.
	MaxWaiting = 100
	// alwaysSlack extends the timeout of a run with an on: always need. Otherwise it would race with
	// an upstream run that is skipped by the same timeout.
	alwaysSlack = time.Minute
)

// submit takes a new run: it lets it wait if its job has needs, and admits it otherwise.
func (s *Shard) submit(j *shardJob, d Deferred, now time.Time) {
	if j.declaresLinks() {
		s.link(j, now) // during a load, the state may not fit the definition yet
	}
	if j.st.Links != nil {
		s.write(j)
		j.track(&d, now)
	}
	if j.awaitsNeeds(d.Override) {
		s.await(j, d, now)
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
	return j.def != nil && len(j.def.Needs) > 0 && (o == nil || !o.NeedsMet)
}

// await lets d wait for its needs. At the limit the oldest waiting run goes, so that runs that are
// stuck never block a later due time.
func (s *Shard) await(j *shardJob, d Deferred, now time.Time) {
	l := j.st.Links
	counts := func(w Waiting) bool { return w.Backfill == "" }
	if d.Backfill == "" && l.waitingOf("") >= MaxWaiting {
		s.skipWaiting(j, l.Waiting[slices.IndexFunc(l.Waiting, counts)].ID, run.ReasonNeedsFull, nil, now)
	}
	until := l.until(now, cmp.Or(j.def.NeedsTimeout, job.DefaultNeedsTimeout))
	w := Waiting{ID: d.ID, Due: d.Due.UTC(), Trigger: d.Trigger, Backfill: d.Backfill, Override: d.Override, Until: until}
	w.revise(nil, l.Needs)
	l.Waiting = append(l.Waiting, w)
	s.event(j.eventOnWaiting(&w, nil), now)
	s.query(j, &w, now)
}

// until returns when a run that begins to wait now with this timeout is skipped.
func (l *Links) until(now time.Time, timeout time.Duration) time.Time {
	if slices.ContainsFunc(l.Needs, func(n job.Need) bool { return n.On == job.OnAlways }) {
		timeout += alwaysSlack
	}
	return now.Add(timeout).UTC()
}

// revise changes the needs that w waits for. Those that are the same in both lists stay as they are.
func (w *Waiting) revise(old, wanted []job.Need) {
	var unmet []Unmet
	for _, need := range wanted {
		if !slices.Contains(old, need) || w.unmet(need.Job) >= 0 {
			unmet = append(unmet, Unmet{Job: need.Job})
		}
	}
	w.Unmet, w.Failure = unmet, nil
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

// query asks the upstream jobs about the unmet needs of w.
func (s *Shard) query(j *shardJob, w *Waiting, now time.Time) {
	l := j.st.Links
	for _, need := range l.Needs {
		if w.unmet(need.Job) < 0 {
			continue
		}
		sig, q := l.about(need, run.SignalQuery), run.Query{Run: w.ID, Due: w.Due, Until: w.Until}
		q.Exact = sig.Follows && w.Trigger != run.TriggerManual && j.schedules(w.Due)
		if need.Match == job.MatchAll {
			q.After = j.dueTimes().Previous(w.Due)
		}
		if b := j.st.backfill(w.Backfill); b != nil && b.Progress.Chain != nil && slices.Contains(b.Progress.Chain.Needs, need.Job) {
			q.Chain, q.From = b.Progress.Chain.ID, b.Progress.From
		} else if c := l.chained(w.Due); c != nil && w.Trigger.Manual() && slices.Contains(c.Needs, need.Job) {
			q.Chain = c.Entry.Chain
		}
		sig.Query = &q
		s.signal(j, need.Job, sig, now)
	}
}

// answered handles an answer. It ignores one to a run or a need that waits no more.
func (s *Shard) answered(j *shardJob, sig *run.Signal, now time.Time) {
	l, a := j.st.Links, sig.Answer
	if a == nil || j.def == nil || sig.Need.Job != sig.From || !slices.Contains(l.Needs, sig.Need) {
		return
	}
	w := l.waiting(a.Run)
	if w == nil || w.unmet(sig.From) < 0 {
		return
	}
	if reason := skipReason(&a.Status, j.def.Follows() == sig.From && !w.Trigger.Manual()); reason != "" {
		s.skipWaiting(j, w.ID, run.Detailed(reason, sig.From), &a.Status, now)
		return
	}
	i := w.unmet(sig.From)
	if status := digest(a.Status); w.Unmet[i].Status != status {
		w.Unmet[i].Status = status
		s.event(j.eventOnWaiting(w, &a.Status), now)
	}
	if a.Retry && l.RetryAt.IsZero() {
		l.RetryAt = now.Add(retryEvery).UTC()
	}
	if a.Expected.At.After(w.Expected.At) && a.Expected.Jobs < MaxVia {
		w.Expected = a.Expected
	}
	if a.Status.Verdict == run.VerdictMet {
		w.Unmet = slices.Delete(w.Unmet, i, i+1)
	}
	s.noteFailure(j, w, &a.Status, now)
	if a.Status.Verdict == run.VerdictMet && len(a.Outputs) > 0 {
		s.takeOutputs(j, w, sig.From, a.Outputs, now)
	}
	s.advanceWaiting(j, now)
}

// skipReason returns why a run can never start if a need has this status, or "". inherited says that
// the schedule of that need's job has made it due.
func skipReason(status *run.NeedStatus, inherited bool) string {
	switch {
	case status.Result == run.ResultNone && inherited:
		return run.ReasonUpstreamNotDue // the job that it follows was created a moment later
	case status.Verdict != run.VerdictNever:
		return ""
	case status.Failure != nil:
		return run.ReasonUpstreamFailed
	}
	return cmp.Or(map[run.Result]string{
		run.ResultSucceeded: run.ReasonUpstreamSucceeded, run.ResultExpired: run.ReasonUpstreamSucceeded,
		run.ResultNotDue: run.ReasonUpstreamNotDue, run.ResultRefused: run.ReasonDependantsFull,
	}[status.Result], run.ReasonUpstreamSkipped)
}

// noteFailure keeps the failed run that holds w up, and passes it on to the dependants of j. When
// that one is repaired, it asks the other needs again, because they may have a failure as well.
func (s *Shard) noteFailure(j *shardJob, w *Waiting, status *run.NeedStatus, now time.Time) {
	failure := status.Failure
	if failure != nil && (failure.Job == j.name || slices.Contains(failure.Via, j.name) || len(failure.Via) >= MaxVia) {
		failure = nil // it has come round a cycle
	}
	if failure != nil && nearest(failure) != status.Job {
		failure = nil // it is from a damaged record, and two needs would replace it in turn for ever
	}
	switch {
	case w.Failure != nil && nearest(w.Failure) != status.Job:
		return
	case w.Failure != nil && failure == nil:
		s.query(j, w, now)
	}
	w.Failure = failure
	j.st.Links.holdUp(w.ID, w.Due, passedOn(failure, j.name))
}

// nearest returns the need through which a failure has come.
func nearest(f *run.Failure) string {
	if len(f.Via) > 0 {
		return f.Via[0]
	}
	return f.Job
}

// passedOn returns a failure as the dependants of a job that it holds up see it.
func passedOn(f *run.Failure, by string) *run.Failure {
	if f == nil {
		return nil
	}
	further := *f
	further.Via = slices.Concat([]string{by}, f.Via)
	return &further
}

// takeOutputs adds the outputs of an upstream run to the variables of w.
func (s *Shard) takeOutputs(j *shardJob, w *Waiting, upstream string, outputs map[string]string, now time.Time) {
	own := *cmp.Or(w.Override, &Override{})
	inputs := map[string]string{}
	maps.Copy(inputs, own.Inputs)
	for _, name := range slices.Sorted(maps.Keys(outputs)) {
		inputs[job.InputVariable(upstream, name)] = outputs[name]
	}
	own.Inputs, w.Override = inputs, nil
	if !j.st.overrideFits(&own) {
		s.skipWaiting(j, w.ID, run.ReasonOwnFull, nil, now)
		return
	}
	w.Override = &own
}

// advanceWaiting releases the runs whose needs are met, and skips those whose time is up.
func (s *Shard) advanceWaiting(j *shardJob, now time.Time) {
	for _, w := range slices.Clone(j.st.Links.Waiting) {
		switch {
		case len(w.Unmet) == 0:
			if j.mayRelease(&w) {
				s.release(j, &w, now)
			}
		case now.Before(w.Until):
		case now.Sub(w.Until) > grace: // nobody was deciding, so the needs may be met without an answer
			s.write(j)
			extended := j.st.Links.waiting(w.ID)
			extended.Until = j.st.Links.until(now, retryEvery)
			s.query(j, extended, now)
		case w.Failure != nil:
			status := &run.NeedStatus{Job: nearest(w.Failure), Result: run.ResultFailed, Verdict: run.VerdictNever, Failure: w.Failure}
			if len(w.Failure.Via) > 0 {
				status.Result = run.ResultPending
			}
			s.skipWaiting(j, w.ID, run.Detailed(run.ReasonUpstreamFailed, status.Job), status, now)
		default:
			s.skipWaiting(j, w.ID, run.Detailed(run.ReasonNeedsTimeout, w.Unmet[0].Job), nil, now)
		}
	}
}

// mayRelease reports whether w, whose needs are met, can go on now. A run of a backfill gives way to others.
func (j *shardJob) mayRelease(w *Waiting) bool {
	return w.Backfill == "" || !j.full() && len(j.st.Deferred) == 0
}

// release lets w proceed. It must not replace the run of a later due time.
func (s *Shard) release(j *shardJob, w *Waiting, now time.Time) {
	s.write(j)
	j.st.Links.stopWaiting(w.ID)
	own := *cmp.Or(w.Override, &Override{})
	own.NeedsMet = true
	d := Deferred{ID: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill, Override: &own}
	newer := func(a Active) bool { return !a.Trigger.Manual() && a.Due.After(d.Due) }
	if j.def.Overlap == job.OverlapReplace && !d.Trigger.Manual() && slices.ContainsFunc(j.st.Active, newer) {
		s.skipRun(j, d, run.ReasonReplaced, now)
		return
	}
	s.proceed(j, d, now)
}

// skipWaiting skips a waiting run. status is the need that is the reason, if any.
func (s *Shard) skipWaiting(j *shardJob, id run.ID, reason string, status *run.NeedStatus, now time.Time) {
	s.write(j)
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

// waitingOf counts the waiting runs of a backfill, or with "" those of none. l may be nil.
func (l *Links) waitingOf(backfill string) (n int) {
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		if l.Waiting[i].Backfill == backfill {
			n++
		}
	}
	return n
}
