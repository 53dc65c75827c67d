package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// subscribed lists the sender of a subscription or a query as a dependant, and keeps the query, which
// the end of the Step answers. A query also subscribes, in case the subscription was refused or lost.
func (s *Shard) subscribed(j *shardJob, sig *run.Signal, now time.Time) {
	l, q := j.st.Links, sig.Query
	listed := l.Dependant(sig.From) != nil
	d := l.Subscribe(sig)
	if d != nil && (q == nil || !listed) {
		s.sendTiming(j, d, time.Time{}, now)
	}
	switch {
	case q == nil:
	case d != nil:
		d.Ask(q)
	default:
		refusal := run.NeedStatus{Job: j.name, Result: run.ResultRefused, Verdict: run.VerdictNever}
		s.signal(j, sig.From, run.Signal{Kind: run.SignalAnswer, Need: sig.Need, Answer: &run.Answer{Run: q.Run, Status: refusal}}, now)
	}
}

// answerQueries sends the answers that have changed.
func (s *Shard) answerQueries(j *shardJob, now time.Time) {
	send := func(to *needs.Dependant, a *run.Answer) {
		s.signal(j, to.Job, run.Signal{Kind: run.SignalAnswer, Need: to.Need, Answer: a}, now)
	}
	if l := j.st.Links; l.Asked() && l.Answer(j.asUpstream(), s.cfg.Limits, now, send) {
		s.write(j)
	}
}

// asUpstream returns what the answers of j depend on besides its results.
func (j *shardJob) asUpstream() *needs.Job {
	u := &needs.Job{Name: j.name, Times: j.dueTimes(), Repairs: j.repairs, Repetition: j.repetition, ExpectedEnd: j.expectedEnd}
	u.Excused = func(id run.ID) int { return health.Excused(j.st, id) }
	if j.def == nil {
		u.Unable = run.ResultNoJob
		return u
	}
	if u.Outputs = j.def.Outputs; j.awaitsTiming() {
		u.Unable = run.ResultUnknown
	}
	if w := j.st.Links.FirstWaiting(j.st.Links.Unconfirmed); w != nil {
		u.Undecided = w.Due
	} else if due := j.st.Links.NextCarried(); !due.IsZero() {
		u.Undecided = due
	} else if due, ok := j.next(); ok {
		u.Undecided = due
	}
	for i := range j.st.Backfills {
		b := &j.st.Backfills[i]
		if due, more := j.nextOf(b); more && b.Progress.Chain != nil {
			if u.Next == nil {
				u.Next = map[string]time.Time{}
			}
			u.Next[b.Progress.Chain.ID] = due
		}
	}
	return u
}

// repairs reports whether a due time of the period has a run that is under way.
func (j *shardJob) repairs(period run.Range) bool {
	for r := range j.unfinishedRuns {
		if period.Contains(r.Due) && len(r.Unmet) == 0 && j.counting(&r) {
			return true
		}
	}
	return false
}

// repetition implements needs.Job.Repetition.
func (j *shardJob) repetition(period run.Range) *needs.Entry {
	for r := range j.unfinishedRuns {
		if period.Contains(r.Due) && j.counting(&r) {
			return &needs.Entry{Due: r.Due, Result: run.ResultPending, Run: r.ID, Hold: r.Hold(), Failure: passedOn(r.Failure, j.name)}
		}
	}
	for i := range j.st.Backfills {
		b := &j.st.Backfills[i]
		reaches := slices.ContainsFunc(b.Remaining(), func(r run.Range) bool { return r.Contains(period.From) })
		if reaches && b.Progress.Phase == run.PhaseRunning && j.counts(b) {
			return &needs.Entry{Due: period.From, Result: run.ResultPending}
		}
	}
	return nil
}

// counting reports whether the success of r would be that of its due time.
func (j *shardJob) counting(r *jobstate.Waiting) bool {
	return j.roleOf(r.Trigger, r.Backfill, r.Override) != needs.Unrelated
}

// unfinishedRuns yields the runs of j without children, whichever list they are in. Those that have left
// Links.Waiting have no unmet needs.
func (j *shardJob) unfinishedRuns(yield func(jobstate.Waiting) bool) {
	for i := range j.st.Active {
		a := &j.st.Active[i]
		if !a.IsChild() && !yield(jobstate.Waiting{ID: a.ID, Due: a.Due, Trigger: a.Trigger, Backfill: a.Backfill, Override: a.Override}) {
			return
		}
	}
	for _, d := range j.st.Deferred {
		if !yield(jobstate.Waiting{ID: d.ID, Due: d.Due, Trigger: d.Trigger, Override: d.Override}) {
			return
		}
	}
	for i := 0; j.st.Links != nil && i < len(j.st.Links.Waiting); i++ {
		if !yield(j.st.Links.Waiting[i]) {
			return
		}
	}
}

// expectedEnd returns when a run of j will probably end, in whole minutes, or zero.
func (j *shardJob) expectedEnd(id run.ID) (end run.Estimate) {
	if a := j.st.Find(id); a != nil {
		end.At = instant.Latest(a.NotBefore, a.Started)
	} else if w := j.st.Links.FindWaiting(id); w != nil {
		end = run.Estimate{At: instant.Latest(w.Due, w.Expected.At), Jobs: w.Expected.Jobs}
	}
	if end.At.IsZero() || j.def == nil {
		return run.Estimate{}
	}
	return run.Estimate{At: end.At.Add(cmp.Or(j.st.MedianDuration(), j.def.ExpectedDuration)).Truncate(time.Minute).UTC(), Jobs: end.Jobs + 1}
}
