package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// subscribed lists the sender of a subscription or a query as a dependant, and keeps the query, which
// the end of the Step answers. A query also subscribes, in case the subscription was refused or lost.
func (dt *dueTimes) subscribed(j *store.Job, sig *run.Signal, now time.Time) {
	l, q := j.State.Links, sig.Query
	listed := l.Dependant(sig.From) != nil
	d := l.Subscribe(sig)
	if d != nil && (q == nil || !listed) {
		dt.sendTiming(j, d, time.Time{}, now)
	}
	switch {
	case q == nil:
	case d != nil:
		d.Ask(q)
	default:
		refusal := run.NeedStatus{Job: j.Name, Result: run.ResultRefused, Verdict: run.VerdictNever}
		dt.store.Signal(j, sig.From, run.Signal{Kind: run.SignalAnswer, Need: sig.Need, Answer: &run.Answer{Run: q.Run, Status: refusal}}, now)
	}
}

// answerQueries sends the answers that have changed.
func (dt *dueTimes) answerQueries(j *store.Job, now time.Time) {
	send := func(to *needs.Dependant, a *run.Answer) {
		dt.store.Signal(j, to.Job, run.Signal{Kind: run.SignalAnswer, Need: to.Need, Answer: a}, now)
	}
	if l := j.State.Links; l.Asked() && l.Answer(asUpstream(j), dt.store.Config.Limits, now, send) {
		dt.store.Write(j)
	}
}

// asUpstream returns what the answers of j depend on besides its results.
func asUpstream(j *store.Job) *needs.Job {
	u := &needs.Job{Name: j.Name, Times: j.DueTimes()}
	u.Repairs = func(period run.Range) bool { return repairs(j, period) }
	u.Repetition = func(period run.Range) *needs.Entry { return repetition(j, period) }
	u.RepeatsPast = func(chain string, before time.Time) bool { return repeatsPast(j, chain, before) }
	u.ExpectedEnd = func(id run.ID) run.Estimate { return expectedEnd(j, id) }
	u.Excused = func(id run.ID) int { return health.Excused(j.State, id) }
	u.ToRecompute = func(period run.Range) time.Time { return toRecompute(j, period) }
	u.Recomputed = func(e *needs.Entry) int { return recomputed(j, e) }
	if j.Def == nil {
		u.Unable = run.ResultNoJob
		return u
	}
	if u.Outputs = j.Def.Outputs; j.AwaitsTiming() {
		u.Unable = run.ResultUnknown
	}
	if w := j.State.Links.FirstWaiting(j.State.Links.Unconfirmed); w != nil {
		u.Undecided = w.Due
	} else if due := j.State.Links.NextCarried(); !due.IsZero() {
		u.Undecided = due
	} else if due, ok := j.Next(); ok {
		u.Undecided = due
	}
	for i := range j.State.Backfills {
		b := &j.State.Backfills[i]
		if due, more := j.NextOf(b); more && b.Progress.Chain != nil {
			if u.Next == nil {
				u.Next = map[string]time.Time{}
			}
			u.Next[b.Progress.Chain.ID] = due
		}
	}
	return u
}

// repairs reports whether a due time of the period has a run that is under way.
func repairs(j *store.Job, period run.Range) bool {
	for r := range j.UnfinishedRuns {
		if period.Contains(r.Due) && len(r.Unmet) == 0 && counting(j, &r) {
			return true
		}
	}
	return false
}

// repetition implements needs.Job.Repetition.
func repetition(j *store.Job, period run.Range) *needs.Entry {
	for r := range j.UnfinishedRuns {
		if period.Contains(r.Due) && counting(j, &r) {
			return &needs.Entry{Due: r.Due, Result: run.ResultPending, Run: r.ID, Blockage: r.Blockage(), Failure: store.PassedOn(r.Failure, j.Name)}
		}
	}
	for i := range j.State.Backfills {
		b := &j.State.Backfills[i]
		reaches := slices.ContainsFunc(b.Remaining(), func(r run.Range) bool { return r.Contains(period.From) })
		if reaches && b.Progress.Phase == run.PhaseRunning && j.Counts(b) {
			return &needs.Entry{Due: period.From, Result: run.ResultPending}
		}
	}
	return nil
}

// toRecompute implements needs.Job.ToRecompute.
func toRecompute(j *store.Job, period run.Range) time.Time {
	times := j.DueTimes()
	for i := range j.State.Backfills {
		b := &j.State.Backfills[i]
		if b.Progress.Chain == nil || b.Progress.Phase == run.PhaseCancelled {
			continue
		}
		for _, r := range b.Remaining() {
			due := times.Next(instant.Latest(r.From, period.From).Add(-1))
			if r.Contains(due) && period.Contains(due) && !b.HasAdopted(due) {
				return due
			}
		}
	}
	return time.Time{}
}

// recomputed implements needs.Job.Recomputed.
func recomputed(j *store.Job, e *needs.Entry) (depth int) {
	// A pause has no end, so a dependant must time out and be reported.
	if slices.ContainsFunc(j.State.Backfills, func(b jobstate.Backfill) bool { return b.Paused() && b.Progress.Chain != nil }) {
		return 0
	}
	if e.Run == "" && !toRecompute(j, run.Range{From: e.Due, To: e.Due}).IsZero() {
		return 1
	}
	if e.Chain != "" && j.State.InBackfill(e.Run) {
		return 1
	}
	if w := j.State.Links.FindWaiting(e.Run); w != nil {
		depth = w.Recomputed()
	}
	if depth == 0 || depth >= jobstate.MaxVia { // the bound ends the answers in a cycle of jobs
		return 0
	}
	return depth + 1
}

// repeatsPast implements needs.Job.RepeatsPast.
func repeatsPast(j *store.Job, chain string, before time.Time) bool {
	if !j.Def.DependsOnPast {
		return false
	}
	for r := range j.UnfinishedRuns {
		b := j.State.FindBackfill(r.Backfill)
		ofChain := b != nil && b.Progress.Chain != nil && b.Progress.Chain.ID == chain
		if ofChain && r.Due.Before(before) && !r.Blocked() {
			return true
		}
	}
	return false
}

// counting reports whether the success of r would be that of its due time.
func counting(j *store.Job, r *jobstate.Waiting) bool {
	return j.RoleOf(r.Trigger, r.Backfill, r.Override) != needs.Unrelated
}

// expectedEnd returns when a run of j will probably end, in whole minutes, or zero.
func expectedEnd(j *store.Job, id run.ID) (end run.Estimate) {
	if a := j.State.Find(id); a != nil {
		end.At = instant.Latest(a.NotBefore, a.Started)
	} else if w := j.State.Links.FindWaiting(id); w != nil {
		end = run.Estimate{At: instant.Latest(w.Due, w.Expected.At), Jobs: w.Expected.Jobs}
	}
	if end.At.IsZero() || j.Def == nil {
		return run.Estimate{}
	}
	return run.Estimate{At: end.At.Add(cmp.Or(j.State.MedianDuration(), j.Def.ExpectedDuration)).Truncate(time.Minute).UTC(), Jobs: end.Jobs + 1}
}
