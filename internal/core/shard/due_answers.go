package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// roomRetry is how soon a job asks again for outputs for which its state had no room.
const roomRetry = 5 * time.Second

// answered handles an answer. It ignores one to a run or a need that waits no more.
func (dt *dueTimes) answered(j *store.Job, sig *run.Signal, now time.Time) {
	l, a := j.State.Links, sig.Answer
	if a == nil || j.Def == nil || sig.Need.Job != sig.From || !slices.Contains(l.Needs, sig.Need) {
		return
	}
	w := l.FindWaiting(a.Run)
	if w == nil || w.IndexOfUnmet(sig.From) < 0 {
		return
	}
	var current run.Query
	if runs.NameChain(j, &current, w, &w.Unmet[w.IndexOfUnmet(sig.From)]); a.Asked != nil && *a.Asked != current.Chain {
		return // a chain has adopted the run since, and has asked again
	}
	if a.Status.Reason == run.ReasonChainStopped && w.Trigger != run.TriggerManual {
		dt.backfills.ChainStopped(j, w, sig.From, now)
		return
	}
	fromFollowed := j.Def.Follows() == sig.From
	inherited := fromFollowed && !w.Trigger.Manual() && !w.Confirmed
	confirms := inherited || fromFollowed && w.Backfill != ""
	switch reason := whySkip(j, w, sig, inherited); {
	case inherited && l.Unconfirmed(w) && a.Undecided(), preemptsFollowed(j, w, sig): // it does not say whether the due time counts
		l.RetryAt = cmp.Or(l.RetryAt, now.Add(runs.RetryEvery).UTC())
	case confirms && w.Skip != "" && !jobstate.Excluded(reason):
		if inherited && reason != "" {
			l.NotePassed(a, reason)
		}
		dt.runs.SkipWaiting(j, w.ID, w.Skip, w.SkipNeed, now)
	case reason == "":
		dt.takeAnswer(j, w, sig, now)
	case inherited:
		l.NotePassed(a, reason)
		dt.runs.SkipWaiting(j, w.ID, reason, &a.Status, now)
	case fromFollowed:
		dt.runs.SkipWaiting(j, w.ID, reason, &a.Status, now)
	default:
		dt.runs.SkipConfirmed(j, w, reason, &a.Status, now)
	}
}

// preemptsFollowed reports whether the failure in sig would meet the need that j follows, before that
// job has said whether the due time of w counts.
func preemptsFollowed(j *store.Job, w *jobstate.Waiting, sig *run.Signal) bool {
	l := j.State.Links
	if !l.AwaitsFollowed(w) {
		return false
	}
	followed := l.Needs[0]
	metTogether := followed.On == job.OnAnyFailure && sig.Need.On == job.OnAnyFailure
	return followed != sig.Need && metTogether && sig.Answer.Status.Verdict == run.VerdictMet
}

// whySkip returns why w can never start after an answer, or "". inherited says that the schedule of the
// sender has made w due.
func whySkip(j *store.Job, w *jobstate.Waiting, sig *run.Signal, inherited bool) string {
	status, reason := &sig.Answer.Status, run.ReasonUpstreamSkipped
	otherMayFail := func(n job.Need) bool { return n.On == job.OnAnyFailure && n != sig.Need && w.IndexOfUnmet(n.Job) >= 0 }
	switch {
	case status.Result == run.ResultNotDue, inherited && status.Result == run.ResultNone: // or created a moment later
		reason = run.ReasonUpstreamNotDue
	case inherited && w.Trigger == run.TriggerCatchUp && status.Result == run.ResultSkipped && sig.Need.On == job.OnAlways &&
		cmp.Or(status.Cause, status.Reason) == run.ReasonMissed && j.Def.CatchUp.Policy != job.CatchUpAll:
		// Both jobs have missed it, so there is nothing to clean up.
	case status.Verdict != run.VerdictNever:
		return ""
	case status.Result == run.ResultRefused:
		reason = run.ReasonDependantsFull
	case sig.Need.On == job.OnAnyFailure && slices.ContainsFunc(j.State.Links.Needs, otherMayFail):
		return ""
	case status.Failure != nil:
		reason = run.ReasonUpstreamFailed
	case status.Result == run.ResultSucceeded, status.Result == run.ResultExpired:
		reason = run.ReasonUpstreamSucceeded
	}
	return run.Detailed(reason, sig.From)
}

// takeAnswer notes an answer after which w can still start.
func (dt *dueTimes) takeAnswer(j *store.Job, w *jobstate.Waiting, sig *run.Signal, now time.Time) {
	l, a, u := j.State.Links, sig.Answer, &w.Unmet[w.IndexOfUnmet(sig.From)]
	lacks := func(name string) bool {
		_, has := cmp.Or(w.Override, &jobstate.Override{}).Inputs[job.InputVariable(sig.From, name)]
		return !has
	}
	if slices.ContainsFunc(a.Lacks, lacks) { // it was declared after the request
		u.Known = false
		dt.runs.Query(j, w, now)
		return
	}
	if !runs.TakeOutputs(j, w, sig.From, a.Outputs) {
		if len(j.State.Active) == 0 {
			dt.runs.SkipWaiting(j, w.ID, run.ReasonOwnFull, nil, now)
		} else { // their ends make room
			l.RetryAt = now.Add(roomRetry).UTC()
		}
		return
	}
	confirms := u.Status == "" && sig.From == j.Def.Follows()
	if confirms && sig.Need.On == job.OnAnyFailure && !l.RetryAt.IsZero() { // see preemptsFollowed
		l.RetryAt = now.UTC()
	}
	if status := needs.Digest(a.Status); u.Status != status {
		u.Status = status
		dt.store.Event(runs.EventOnWaiting(j, w, &a.Status), now)
	}
	u.Blockage, u.Excused, u.Recomputed, u.Run = a.Blockage, a.Excused, a.Recomputed, ""
	if a.Status.Result == run.ResultPending {
		u.Run = a.Status.Run
	}
	if a.Retry && l.RetryAt.IsZero() {
		l.RetryAt = now.Add(runs.RetryEvery).UTC()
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
	dt.noteFailure(j, w, &a.Status, now)
	runs.PassOnBlockage(j, w)
	if w.MadeByBackfill() && w.Blocked() && w.Failure != nil && l.Parked() > dt.store.Config.Limits.Waiting {
		dt.runs.SkipFailed(j, w, now) // so that the backfill goes on
	}
}

// noteFailure keeps the failed run that holds w up. When
// that one is repaired, it asks the other needs again, because they may have a failure as well.
func (dt *dueTimes) noteFailure(j *store.Job, w *jobstate.Waiting, status *run.NeedStatus, now time.Time) {
	failure := status.Failure
	if failure != nil && status.Job != j.Name && (failure.Job == j.Name || slices.Contains(failure.Via, j.Name) || len(failure.Via) >= jobstate.MaxVia) {
		failure = nil // it has come round a cycle
	}
	if failure != nil && jobstate.NearestNeed(failure) != status.Job {
		failure = nil // it is from a damaged record, and two needs would replace it in turn for ever
	}
	switch {
	case w.Failure != nil && jobstate.NearestNeed(w.Failure) != status.Job:
		return
	case w.Failure != nil && failure == nil:
		dt.runs.Query(j, w, now)
	}
	w.Failure = failure
}
