package check

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// dueTime is a due time of an upstream job, with everything that the ledger says about it.
type dueTime struct {
	at time.Time
	// doubtful means that a dependant may pass it over: it may have been no due time when it asked.
	doubtful bool
	results  []result
}

// result is an end of a run, or a skip.
type result struct {
	// state is succeeded, dead or skipped, or waiting if a failure further up has blocked the run.
	state run.State
	// superseded means that it was skipped for a reason for which the next due time stands in.
	superseded bool
	at         time.Time
	// exited is when the command wrote its last line, if that is known.
	exited  time.Time
	outputs map[string]string
	// repeats means that the run was asked for, and chain that it was as part of this chain.
	repeats bool
	chain   string
}

// meets reports whether a need takes the result.
func (r *result) meets(need job.Need) bool {
	switch need.On {
	case job.OnAlways:
		return true
	case job.OnFailure, job.OnAnyFailure:
		return r.state == run.StateDead
	case job.OnSuccess:
	}
	return r.state == run.StateSucceeded
}

func (d *dueTime) has(fits func(*result) bool) bool {
	return slices.ContainsFunc(d.results, func(r result) bool { return fits(&r) })
}

// chainOf returns the chain that the run of an event was requested in, or nil.
func (j *judge) chainOf(ev *run.Event) *run.Chain {
	for i := range j.e.Requests {
		r := &j.e.Requests[i]
		if r.Chain != nil && r.Job == ev.Job && (r.ID == ev.Backfill || r.Type == run.RequestRun && r.At.Equal(ev.Due) && ev.Run != run.NewID(ev.Job, ev.Due, "")) {
			return r.Chain
		}
	}
	return nil
}

// lostAJob reports whether an earlier step in the chain of an event had been stopped by then, which cancels
// the steps after it: its job was deleted while the chain ran, or had no room for another backfill.
//
// docs/jobs/chains.md: "If the job of a step is deleted, or has no room for another backfill, the later steps are cancelled".
func (j *judge) lostAJob(ev *run.Event) bool {
	c, skew := j.chainOf(ev), j.e.Limits.Skew
	return c != nil && slices.ContainsFunc(j.e.Requests, func(r Request) bool {
		if r.Chain == nil || r.Chain.ID != c.ID || !slices.Contains(c.Needs, r.Job) {
			return false
		}
		deleted := func(t *definitionSpan) bool {
			return t.def == nil && !t.at.After(ev.At.Add(skew)) && (t.until.IsZero() || !t.untilActed.Before(r.At))
		}
		refused := func(e run.Event) bool { return e.Backfill == r.ID && e.Reason == run.ReasonBackfillsFull }
		return slices.ContainsFunc(j.jobRecord(r.Job).defs, deleted) || slices.ContainsFunc(j.e.Events, refused) ||
			j.lostAJob(&run.Event{Job: r.Job, Backfill: r.ID, At: ev.At})
	})
}

// dueTimes returns the due times of a job in the ledger, in order. Those of runs that
// were requested for now are among them only if manual is set.
func (j *judge) dueTimes(b *jobRecord, manual bool) []*dueTime {
	if all, ok := b.dueTimes[manual]; ok {
		return all
	}
	byTime := map[int64]*dueTime{}
	at := func(due time.Time) *dueTime {
		if byTime[due.UnixNano()] == nil {
			byTime[due.UnixNano()] = &dueTime{at: due, doubtful: true}
		}
		return byTime[due.UnixNano()]
	}
	for due := range b.named {
		at(time.Unix(0, due).UTC()).doubtful = j.timing(b, time.Unix(0, due)) == nil
	}
	for _, span := range b.spans {
		for _, t := range b.defs {
			for _, due := range t.dues {
				if root := j.timing(b, due); !due.Before(span.Due) && !due.After(span.Through) && (root == nil || root.hasDueTime(due)) {
					d := at(due)
					d.doubtful = root == nil || run.Reason(span.Reason).Is(run.ReasonUpstreamNotDue)
					d.results = append(d.results, result{state: run.StateSkipped, at: span.At, superseded: superseded(&span)})
				}
			}
		}
	}
	for _, end := range b.ends {
		// A mark counts for the time of its run, which a new schedule may have made a due time.
		requested := end.h.trigger == run.TriggerManual && end.ev.Type != run.EventMarked
		// docs/jobs/chains.md: "other jobs do not wait for manual runs".
		if !manual && (end.ev.Due.Nanosecond() != 0 || requested) {
			continue
		}
		d := at(end.ev.Due)
		d.doubtful = d.doubtful || slices.Contains([]string{run.ReasonEdited, run.ReasonUpstreamNotDue}, run.BareReason(end.ev.Reason))
		r, counts := j.resultOf(end.h, end.ev)
		// A backfill may reach back before the job existed. Its skip is then all that the ledger has, and a repair takes that.
		_, scheduled := b.named[d.at.UnixNano()]
		onlyResult := r.state == run.StateSkipped && !scheduled && len(d.results) == 0
		if counts || onlyResult {
			d.results = append(d.results, r)
		}
	}
	// docs/jobs/needs.md: "A due time that a calendar or a blackout excludes never counts".
	maps.DeleteFunc(byTime, func(_ int64, d *dueTime) bool { return !manual && b.blackedOut(d.at, d.at) })
	all := slices.SortedFunc(maps.Values(byTime), func(a, b *dueTime) int { return a.at.Compare(b.at) })
	b.dueTimes[manual] = all
	return all
}

// superseded reports whether a skip, or the first skip up the chain, was no decision against the due time.
func superseded(ev *run.Event) bool {
	reason := run.BareReason(ev.Reason)
	if ev.Need != nil {
		reason = cmp.Or(ev.Need.Cause, ev.Need.Reason)
	}
	return slices.Contains([]string{
		run.ReasonMissed, run.ReasonOverlap, run.ReasonReplaced, run.ReasonQueueFull, run.ReasonStartDeadline, run.ReasonNoWorker,
		run.ReasonNoLabel, run.ReasonDrained, run.ReasonHeld, run.ReasonHostsMissed, run.ReasonLock,
	}, reason)
}

// addStandIns adds the later due times that may stand in for the latest one.
//
// docs/reference/needs.md: "That run stands in for the missed one".
func (j *judge) addStandIns(win *window, up *jobRecord, due time.Time) {
	isSuperseded := func(r *result) bool { return r.superseded }
	if !anyHas(win.latest, isSuperseded) {
		return
	}
	win.sure = false
	for _, d := range j.dueTimes(up, false) {
		if d.at.After(due) {
			if win.latest = append(win.latest, d); !d.doubtful && !j.replaced(up, d) && !d.has(isSuperseded) {
				return
			}
		}
	}
}

// resultOf returns the result in a final or marked event. It does not count if a repetition was skipped.
func (j *judge) resultOf(h *history, ev *run.Event) (r result, counts bool) {
	r = result{state: ev.State, superseded: superseded(ev), at: ev.At, repeats: h.trigger.Manual() || ev.Type == run.EventMarked}
	for _, earlier := range h.events { // a chain may have adopted the run
		if chain := j.chainOf(earlier); chain != nil {
			r.chain = chain.ID
		}
	}
	if ev.Type == run.EventDeferred {
		r.state, r.repeats = run.StateWaiting, true
		return r, j.died(ev.Need.Failure)
	}
	if ev.State == run.StateCancelled {
		r.state = run.StateSkipped
	}
	if r.state == run.StateSucceeded && ev.Outcome != nil {
		r.outputs = ev.Outcome.Outputs
	}
	if end := h.end(ev.Fence); end != nil && r.state == run.StateSucceeded {
		r.exited = end.At
	}
	return r, r.state != run.StateSkipped || !r.repeats || r.chain != ""
}

// window contains the due times of an upstream job that a need may be about.
type window struct {
	// latest contains those that may be the latest at or before the dependant's due time.
	latest []*dueTime
	// earlier, with match: all, contains the others that may be after its previous due time.
	// required contains all that certainly count.
	earlier, required []*dueTime
	// sure means that there is no doubt about any of this, and that the upstream job knows their results.
	sure bool
	// chain is set if only the results of that chain count.
	chain string
}

func (j *judge) window(w *wait, need job.Need) (win window) {
	b, up, due := j.jobs[w.h.job], j.jobs[need.Job], w.first.Due
	if up == nil {
		return win
	}
	if c := j.chainOf(w.first); c != nil && slices.Contains(c.Needs, need.Job) {
		win.chain = c.ID
	}
	manual := win.chain != "" && w.first.Backfill == ""
	previous, known := j.previous(b, w)
	win.sure = win.chain == "" && !j.wasDeleted(up) && (known || need.Match != job.MatchAll)
	found := false // a due time that is not doubtful
	for _, d := range slices.Backward(j.dueTimes(up, manual)) {
		switch {
		case d.at.After(due), manual && !d.at.Equal(due):
			continue
		case !found:
			win.latest = append(win.latest, d)
		case need.Match == job.MatchAll && d.at.After(previous):
			win.earlier = append(win.earlier, d)
		default:
			continue
		}
		wasDue := !d.doubtful && !j.replaced(up, d)
		stillKnown := wasDue && !up.deletedBetween(d.at, w.until(j))
		found = found || stillKnown
		counts := wasDue && j.recorded(b, up, d.at)
		if counts && known && need.Match == job.MatchAll && d.at.After(previous) {
			win.required = append(win.required, d)
		}
		win.sure = win.sure && counts && j.timing(up, d.at) == j.timing(up, due) && !j.inChain(up, d)
	}
	win.sure = win.sure && found && j.timing(up, w.until(j)) == j.timing(up, due) && !j.awaitsJitter(up, win.latest[0].at, due)
	if len(win.latest) == 0 && w.first.Trigger.Manual() {
		win.latest = j.lastRunOnRequest(up, w)
	}
	if need.Result() == job.OnSuccess && need.Match != job.MatchAll && !manual {
		j.addStandIns(&win, up, due)
	}
	return win
}

// deletedBetween reports whether the job was deleted in a period. A new job of its name knows no due time from before
// that, except one that a user marks as succeeded or runs again.
//
// docs/reference/jobs.md: "It starts without results or outputs, so a run that needs an earlier due time of it waits for a backfill".
func (b *jobRecord) deletedBetween(from, to time.Time) bool {
	return slices.ContainsFunc(b.defs, func(t *definitionSpan) bool { return t.def == nil && t.at.After(from) && t.at.Before(to) })
}

// lastRunOnRequest returns the last run of a job without due times, which a requested run uses instead of a due time.
//
// docs/jobs/chains.md: "Belfry uses its latest due time, or its last run if it has no schedule".
func (j *judge) lastRunOnRequest(up *jobRecord, w *wait) []*dueTime {
	root := j.timing(up, w.first.At)
	if root != nil && root.def.Schedule != "" {
		return nil
	}
	for _, d := range slices.Backward(j.dueTimes(up, true)) {
		if !d.at.After(w.first.Due) {
			return []*dueTime{d}
		}
	}
	return nil
}

// awaitsJitter reports whether a job with jitter has a due time in a period that the ledger lacks. Its run
// may have been waiting for its start time when the evidence ended.
func (j *judge) awaitsJitter(up *jobRecord, after, through time.Time) bool {
	root := j.timing(up, through)
	return root != nil && root.def.Jitter > 0 && slices.ContainsFunc(root.dues, func(at time.Time) bool { return at.After(after) && !at.After(through) })
}

// inChain reports whether the backfill of a chain may have taken the place of the due time's run.
//
// docs/jobs/chains.md: "A due time that a chain has yet to repeat counts as unfinished".
func (j *judge) inChain(up *jobRecord, d *dueTime) bool {
	return slices.ContainsFunc(j.e.Requests, func(r Request) bool {
		return r.Chain != nil && r.Type == run.RequestBackfill && j.jobs[r.Job] == up && !d.at.Before(r.From)
	})
}

// replaced reports whether a backfill may have put its own due times in place of one of an earlier schedule.
//
// docs/jobs/backfill.md: "These become the job's due times for that period".
func (j *judge) replaced(up *jobRecord, d *dueTime) bool {
	return up.edits > 0 && slices.ContainsFunc(j.e.Requests, func(r Request) bool {
		if r.Type != run.RequestBackfill || j.jobs[r.Job] != up || d.at.Before(r.From) {
			return false
		}
		then := j.timing(up, r.Acted)
		return r.Chain != nil || then == nil || !then.hasDueTime(d.at)
	})
}

// previous returns the due time of a job before that of a waiting run. It is zero if there is none
// in the evidence, or if it is not known.
func (j *judge) previous(b *jobRecord, w *wait) (previous time.Time, known bool) {
	root := j.timing(b, w.first.At)
	if root == nil || root != j.timing(b, w.until(j)) || j.certain(b, w.first.At) != j.certain(b, w.until(j)) {
		return previous, false
	}
	for _, due := range root.dues {
		if due.Before(w.first.Due) && !b.blackedOut(due, due) && !j.wasNotDue(w, due) {
			previous = due
		}
	}
	// The job had no such due time while it followed another one, which may have excluded the period.
	if then := j.certain(b, previous); then != nil && then.follows() != "" && then != j.certain(b, w.first.At) {
		return time.Time{}, false
	}
	return previous, w.first.Due.After(j.e.From)
}

// wasNotDue reports whether the job of w had learnt before w that one of its due times does not count.
func (j *judge) wasNotDue(w *wait, due time.Time) bool {
	h := j.runs[run.NewID(w.h.job, due, "")]
	if h == nil || h.final == nil {
		return false
	}
	return run.BareReason(h.final.Reason) == run.ReasonUpstreamNotDue && j.decidedBefore(h.final, w.first)
}

// decidedBefore reports whether a shard decided a before b. All events of one step have the same time.
func (j *judge) decidedBefore(a, b *run.Event) bool {
	if !a.At.Equal(b.At) {
		return a.At.Before(b.At)
	}
	for i := range j.e.Events {
		if ev := &j.e.Events[i]; ev == a || ev == b {
			return ev == a
		}
	}
	return false
}

// recorded reports whether an upstream job certainly kept the result of a due time. One without
// needs and outputs only does from when it has learnt of a dependant.
//
// docs/reference/needs.md: "A job records its results from when it gets its first dependant".
func (j *judge) recorded(dependant, up *jobRecord, due time.Time) bool {
	plain := slices.ContainsFunc(up.defs, func(t *definitionSpan) bool {
		return t.def == nil || len(t.def.Needs)+len(t.def.Outputs) == 0
	})
	return !plain || len(dependant.defs) == 1 && j.calmBetween(dependant.defs[0].acted, due.Add(-ahead))
}
