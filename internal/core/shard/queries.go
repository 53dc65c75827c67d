package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// roomRetry is how soon a job asks again for outputs for which its state had no room.
const roomRetry = 5 * time.Second

// subscribe sends the subscriptions of j. They also say which results it no longer wants.
func (s *Shard) subscribe(j *shardJob, now time.Time) {
	for i := 0; j.st.Links != nil && i < len(j.st.Links.Needs); i++ {
		need := j.st.Links.Needs[i]
		s.signal(j, need.Job, j.about(need, run.SignalSubscribe, nil), now)
	}
}

// about returns a signal about a need. asking is the run whose query it will have, or nil.
func (j *shardJob) about(need job.Need, kind run.SignalKind, asking *jobstate.Waiting) run.Signal {
	l := j.st.Links
	next := cmp.Or(l.NextCarried(), j.dueTimes().Next(j.st.Through))
	// Other runs may have to repeat their queries.
	if w := l.FirstWaiting(func(w *jobstate.Waiting) bool {
		return w != asking && w.IndexOfUnmet(need.Job) >= 0 && (!l.RetryAt.IsZero() || !w.MadeByBackfill() && !w.Blocked())
	}); w != nil {
		next = instant.Sooner(next, w.Due) // a requested run is later than the due times that still wait for room
	}
	wants := run.Range{From: next, To: next}
	if need.Match == job.MatchAll && !next.IsZero() {
		wants.From = cmp.Or(j.coversAfter(next), next)
	}
	return run.Signal{Kind: kind, Need: need, Follows: l.Follows && need == l.Needs[0], Wants: wants}
}

// query asks the upstream jobs about the unmet needs of w.
func (s *Shard) query(j *shardJob, w *jobstate.Waiting, now time.Time) {
	for _, need := range j.st.Links.Needs {
		i := w.IndexOfUnmet(need.Job)
		if i < 0 {
			continue
		}
		sig := j.about(need, run.SignalQuery, w)
		q := &run.Query{Run: w.ID, Due: w.Due, Until: w.Until, Previous: need.Job == j.name, Known: w.Unmet[i].Known}
		q.Exact = sig.Follows && !w.Confirmed && w.Trigger != run.TriggerManual && j.schedules(w.Due)
		if need.Match == job.MatchAll {
			q.After = j.coversAfter(w.Due)
		} else if !q.Exact {
			q.StandIn = j.latestStandIn(w)
		}
		j.nameChain(q, w, &w.Unmet[i])
		sig.Query = q
		s.signal(j, need.Job, sig, now)
	}
}

// latestStandIn returns up to when a due time of a need may stand in for one that w has missed.
func (j *shardJob) latestStandIn(w *jobstate.Waiting) time.Time {
	if w.MadeByBackfill() {
		return j.dueTimes().LatestStandIn(w.Due, time.Time{}, w.Until)
	}
	return j.dueTimes().LatestStandIn(w.Due, w.Since, w.Until)
}

// answered handles an answer. It ignores one to a run or a need that waits no more.
func (s *Shard) answered(j *shardJob, sig *run.Signal, now time.Time) {
	l, a := j.st.Links, sig.Answer
	if a == nil || j.def == nil || sig.Need.Job != sig.From || !slices.Contains(l.Needs, sig.Need) {
		return
	}
	w := l.FindWaiting(a.Run)
	if w == nil || w.IndexOfUnmet(sig.From) < 0 {
		return
	}
	var current run.Query
	if j.nameChain(&current, w, &w.Unmet[w.IndexOfUnmet(sig.From)]); a.Asked != nil && *a.Asked != current.Chain {
		return // a chain has adopted the run since, and has asked again
	}
	if a.Status.Reason == run.ReasonChainStopped && w.Trigger != run.TriggerManual {
		s.chainStopped(j, w, sig.From, now)
		return
	}
	fromFollowed := j.def.Follows() == sig.From
	inherited := fromFollowed && !w.Trigger.Manual() && !w.Confirmed
	confirms := inherited || fromFollowed && w.Backfill != ""
	switch reason := j.whySkip(w, sig, inherited); {
	case inherited && l.Unconfirmed(w) && a.Undecided(), j.preemptsFollowed(w, sig): // it does not say whether the due time counts
		l.RetryAt = cmp.Or(l.RetryAt, now.Add(retryEvery).UTC())
	case confirms && w.Skip != "" && !jobstate.Excluded(reason):
		if inherited && reason != "" {
			l.NotePassed(a, reason)
		}
		s.skipWaiting(j, w.ID, w.Skip, w.SkipNeed, now)
	case reason == "":
		s.takeAnswer(j, w, sig, now)
	case inherited:
		l.NotePassed(a, reason)
		s.skipWaiting(j, w.ID, reason, &a.Status, now)
	case fromFollowed:
		s.skipWaiting(j, w.ID, reason, &a.Status, now)
	default:
		s.skipConfirmed(j, w, reason, &a.Status, now)
	}
}

// preemptsFollowed reports whether the failure in sig would meet the need that j follows, before that
// job has said whether the due time of w counts.
func (j *shardJob) preemptsFollowed(w *jobstate.Waiting, sig *run.Signal) bool {
	l := j.st.Links
	if !l.AwaitsFollowed(w) {
		return false
	}
	followed := l.Needs[0]
	metTogether := followed.On == job.OnAnyFailure && sig.Need.On == job.OnAnyFailure
	return followed != sig.Need && metTogether && sig.Answer.Status.Verdict == run.VerdictMet
}

// whySkip returns why w can never start after an answer, or "". inherited says that the schedule of the
// sender has made w due.
func (j *shardJob) whySkip(w *jobstate.Waiting, sig *run.Signal, inherited bool) string {
	status, reason := &sig.Answer.Status, run.ReasonUpstreamSkipped
	otherMayFail := func(n job.Need) bool { return n.On == job.OnAnyFailure && n != sig.Need && w.IndexOfUnmet(n.Job) >= 0 }
	switch {
	case status.Result == run.ResultNotDue, inherited && status.Result == run.ResultNone: // or created a moment later
		reason = run.ReasonUpstreamNotDue
	case inherited && w.Trigger == run.TriggerCatchUp && status.Result == run.ResultSkipped && sig.Need.On == job.OnAlways &&
		cmp.Or(status.Cause, status.Reason) == run.ReasonMissed && j.def.CatchUp.Policy != job.CatchUpAll:
		// Both jobs have missed it, so there is nothing to clean up.
	case status.Verdict != run.VerdictNever:
		return ""
	case status.Result == run.ResultRefused:
		reason = run.ReasonDependantsFull
	case sig.Need.On == job.OnAnyFailure && slices.ContainsFunc(j.st.Links.Needs, otherMayFail):
		return ""
	case status.Failure != nil:
		reason = run.ReasonUpstreamFailed
	case status.Result == run.ResultSucceeded, status.Result == run.ResultExpired:
		reason = run.ReasonUpstreamSucceeded
	}
	return run.Detailed(reason, sig.From)
}

// takeAnswer notes an answer after which w can still start.
func (s *Shard) takeAnswer(j *shardJob, w *jobstate.Waiting, sig *run.Signal, now time.Time) {
	l, a, u := j.st.Links, sig.Answer, &w.Unmet[w.IndexOfUnmet(sig.From)]
	lacks := func(name string) bool {
		_, has := cmp.Or(w.Override, &jobstate.Override{}).Inputs[job.InputVariable(sig.From, name)]
		return !has
	}
	if slices.ContainsFunc(a.Lacks, lacks) { // it was declared after the request
		u.Known = false
		s.query(j, w, now)
		return
	}
	if !j.takeOutputs(w, sig.From, a.Outputs) {
		if len(j.st.Active) == 0 {
			s.skipWaiting(j, w.ID, run.ReasonOwnFull, nil, now)
		} else { // their ends make room
			l.RetryAt = now.Add(roomRetry).UTC()
		}
		return
	}
	confirms := u.Status == "" && sig.From == j.def.Follows()
	if confirms && sig.Need.On == job.OnAnyFailure && !l.RetryAt.IsZero() { // see preemptsFollowed
		l.RetryAt = now.UTC()
	}
	if status := needs.Digest(a.Status); u.Status != status {
		u.Status = status
		s.event(j.eventOnWaiting(w, &a.Status), now)
	}
	u.Hold, u.Excused, u.Run = a.Hold, a.Excused, ""
	if a.Status.Result == run.ResultPending {
		u.Run = a.Status.Run
	}
	if a.Retry && l.RetryAt.IsZero() {
		l.RetryAt = now.Add(retryEvery).UTC()
	}
	if a.Expected.At.After(w.Expected.At) && a.Expected.Jobs < jobstate.MaxVia {
		w.Expected = a.Expected
	}
	met := a.Status.Verdict == run.VerdictMet
	for _, need := range l.Needs {
		final := need == sig.Need && (met || a.Status.Verdict == run.VerdictNever)
		if i := w.IndexOfUnmet(need.Job); i >= 0 && (final || met && need.On == job.OnAnyFailure && sig.Need.On == job.OnAnyFailure) {
			w.Unmet = slices.Delete(w.Unmet, i, i+1)
		}
	}
	if e := l.Pending(w.ID, w.Due); e != nil && met && e.Chain == "" {
		e.Chain = a.Chain
	}
	s.noteFailure(j, w, &a.Status, now)
	j.passOnHold(w)
	if w.MadeByBackfill() && w.Blocked() && w.Failure != nil && l.Parked() > s.cfg.Limits.Waiting {
		s.skipFailed(j, w, now) // so that the backfill goes on
	}
}

// noteFailure keeps the failed run that holds w up. When
// that one is repaired, it asks the other needs again, because they may have a failure as well.
func (s *Shard) noteFailure(j *shardJob, w *jobstate.Waiting, status *run.NeedStatus, now time.Time) {
	failure := status.Failure
	if failure != nil && status.Job != j.name && (failure.Job == j.name || slices.Contains(failure.Via, j.name) || len(failure.Via) >= jobstate.MaxVia) {
		failure = nil // it has come round a cycle
	}
	if failure != nil && jobstate.NearestNeed(failure) != status.Job {
		failure = nil // it is from a damaged record, and two needs would replace it in turn for ever
	}
	switch {
	case w.Failure != nil && jobstate.NearestNeed(w.Failure) != status.Job:
		return
	case w.Failure != nil && failure == nil:
		s.query(j, w, now)
	}
	w.Failure = failure
}

// passedOn returns a failure as the dependants of a job that it holds up see it.
func passedOn(f *run.Failure, by string) *run.Failure {
	if f == nil || jobstate.NearestNeed(f) == by {
		return f
	}
	further := *f
	further.Via = slices.Concat([]string{by}, f.Via)
	return &further
}

// takeKnown gives w what its request knows of its needs. The outputs in an answer replace those.
func (j *shardJob) takeKnown(w *jobstate.Waiting, known []run.Known) {
	for _, k := range known {
		if i := w.IndexOfUnmet(k.Job); i >= 0 && k.Contains(w.Due) && len(k.Hosts) == 0 {
			w.Unmet[i].Known = j.takeOutputs(w, k.Job, k.Outputs)
		}
	}
}

// takeOutputs adds the outputs of an upstream run to the variables of w, and reports whether the
// state had room for them.
func (j *shardJob) takeOutputs(w *jobstate.Waiting, upstream string, outputs map[string]string) bool {
	if len(outputs) == 0 {
		return true
	}
	before, own := w.Override, *cmp.Or(w.Override, &jobstate.Override{})
	inputs := map[string]string{}
	maps.Copy(inputs, own.Inputs)
	for _, name := range slices.Sorted(maps.Keys(outputs)) {
		inputs[job.InputVariable(upstream, name)] = outputs[name]
	}
	own.Inputs, w.Override = inputs, nil
	fits := j.st.OverrideFits(&own)
	if w.Override = before; fits {
		w.Override = &own
	}
	return fits
}
