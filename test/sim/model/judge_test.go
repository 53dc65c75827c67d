package model

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// judge holds a decision of the shards against the model, and applies it to the model.
func (w *world) judge(ev *run.Event, inputs map[string]string) {
	j := w.jobs[ev.Job]
	if !slices.Contains([]run.EventType{run.EventDeferred, run.EventEnqueued, run.EventSkipped, run.EventEnded}, ev.Type) {
		return
	}
	if !ev.Through.IsZero() {
		for day := ev.Due.Day(); day <= ev.Through.Day(); day++ {
			if j.results[day] != nil {
				w.judge(&run.Event{Type: ev.Type, State: ev.State, Job: ev.Job, Due: dayAt(day), Reason: ev.Reason}, nil)
			}
		}
		return
	}
	if j.results[w.dueOf(ev.Due)] == nil {
		w.must(ev.Type == run.EventSkipped, nil, "a due time that does not count gets a run")
		return
	}
	switch r := w.runOf(j, ev); {
	case ev.HostResults != nil:
		w.judgeParentEnd(r, ev)
	case ev.Type == run.EventEnqueued, ev.Type == run.EventDeferred && run.Reason(ev.Reason).AwaitsTurn():
		w.judgeStart(r, ev, inputs)
	case ev.Type == run.EventDeferred && ev.Need != nil:
		w.judgeStatus(r, *ev.Need)
	case ev.Type == run.EventDeferred:
		r.queued = !j.def.Waits()
		if r.awaitsRoom {
			r.since, r.today = w.now, w.today
		}
		r.awaitsRoom = ev.Reason == run.ReasonOverlap && len(r.needs()) > 0
	case ev.State == run.StateDead:
		r.end(result{state: run.ResultFailed, output: cmp.Or(ev.Outcome, &run.Outcome{}).Outputs[output]})
	default:
		w.judgeSkip(r, ev)
	}
}

// runOf returns the run of an event. A new one must be owed: a due time has one run, and one for each repetition.
func (w *world) runOf(j *modelJob, ev *run.Event) *modelRun {
	if i := slices.IndexFunc(j.runs, func(r *modelRun) bool { return r.id == ev.Run }); i >= 0 {
		return j.runs[i]
	}
	r := j.owed[w.dueOf(ev.Due)]
	w.must(r != nil, nil, "a due time gets a run too many")
	delete(j.owed, r.due)
	r.id, r.since, r.today, j.runs = ev.Run, w.now, w.today, append(j.runs, r)
	decidedLate := ev.Trigger == run.TriggerCatchUp || ev.Trigger == "" && ev.Reason == run.ReasonMissed // a row of skips has no trigger
	r.caughtUp = r.trigger == run.TriggerCatchUp || r.postponed && decidedLate
	r.takeResult()
	return r
}

// takeResult lets r decide the result of its due time, if it does.
func (r *modelRun) takeResult() {
	if r.decides() {
		r.job.results[r.due] = &result{state: run.ResultPending, by: r}
	}
}

// noteAnswer notes what a need means when its answer is sent. More may happen before that is read.
func (w *world) noteAnswer(ev *run.Event) {
	for _, r := range w.jobs[ev.Job].runs {
		if a := ev.Signal.Answer; a != nil && a.Run == r.id && a.Status.Verdict != run.VerdictWait {
			verdict, res := w.verdict(r, ev.Signal.Need)
			// docs/reference/needs.md: "If a job has forgotten a success and a repetition of it fails, that failure counts, so a handler can run for it".
			onlyFailureIsLeft := a.Status.Result == run.ResultFailed && w.forgotten(r, &a.Status)
			if onlyFailureIsLeft && ev.Signal.Need.Result() != job.OnSuccess {
				verdict = run.VerdictMet
			}
			// A backfill of several jobs does not order those that only depend on each other through a job that it leaves out.
			// docs/jobs/backfill.md: "If one only depends on the other through a third job, name that too, or they are not ordered".
			unordered := r.chain != "" && r.inChain[ev.Signal.From] == "" && r.since.Equal(w.now)
			wasBlocked := a.Status.Result == run.ResultFailed && res.state == run.ResultPending
			if unordered && wasBlocked && ev.Signal.Need.Result() != job.OnSuccess {
				verdict = run.VerdictMet
			}
			final, from := finalAnswer{verdict, *res}, ev.Signal.From
			forgotten := a.Status.Due.IsZero() && len(a.Outputs) == 0
			mayUseLedger := r.inChain[from] == "" || r.repair // a repair does not repeat what has succeeded
			// docs/jobs/backfill.md: "A backfill takes an earlier result of a dependency even while a backfill of that job alone repeats it".
			if forgotten && mayUseLedger && ev.Signal.Need.Result() == job.OnSuccess {
				final.output = cmp.Or(r.brought[from], final.output) // even if the due time was repeated since the request
			}
			r.final[from] = final
		}
	}
}

func (w *world) judgeStatus(r *modelRun, status run.NeedStatus) {
	if r.told[status.Job] = status; status.Verdict == run.VerdictWait {
		return
	}
	n, res := w.judgeVerdict(r, &status)
	for _, other := range r.needs() {
		// docs/jobs/needs.md: "Of the needs with on: any_failure, one is enough".
		if status.Verdict == run.VerdictMet && n.On == job.OnAnyFailure && other.On == n.On {
			r.inputs[other.Job] = ""
		}
	}
	r.inputs[n.Job], r.ready = res.output, w.now
	w.checked++
}

func (w *world) judgeVerdict(r *modelRun, status *run.NeedStatus) (job.Need, *result) {
	i := slices.IndexFunc(r.needs(), func(n job.Need) bool { return n.Job == status.Job })
	w.must(i >= 0, r, "it does not wait for %s", status.Job)
	n := r.needs()[i]
	verdict, res := r.final[n.Job].verdict, new(r.final[n.Job].result)
	w.must(verdict == status.Verdict, r, "%v is %s, but in the model %s by %+v", n, status.Verdict, verdict, res)
	return n, res
}

func (w *world) judgeStart(r *modelRun, ev *run.Event, inputs map[string]string) {
	j := r.job
	w.must(len(r.needs()) == 0, r, "it starts before %v", r.needs())
	w.must(!w.full(r, ""), r, "it overlaps")
	// docs/reference/needs.md: "A run that has been dispatched keeps the old definition".
	w.must(!w.behind(r) || r.queued || !j.def.Waits(), r, "it starts before an earlier due time")
	w.must(!r.missed, r, "it starts against its catch-up policy")
	r.running, r.needsThen = true, j.def.Needs
	w.beginParts(r, ev)
	w.judgePart(ev, inputs)
}

func (w *world) judgeInputs(r *modelRun, inputs map[string]string) {
	for _, n := range r.needsThen {
		// docs/jobs/backfill.md: "--ignore-needs runs them anyway, without the outputs of the needs".
		if r.ignoresNeeds {
			break
		}
		got, want := inputs[job.InputVariable(n.Job, output)], r.inputs[n.Job]
		// A handler may start without an output that its command does not use.
		// docs/reference/needs.md: "If its command names one that is missing, it is skipped as missing_output".
		w.must(got == want || n.Result() != job.OnSuccess && (r.mayForget[n.Job] || n.Match == job.MatchAll), r, "it gets %q of %s instead of %q", got, n.Job, want)
	}
}

func (w *world) judgeSkip(r *modelRun, ev *run.Event) {
	j, res := r.job, result{state: run.ResultSkipped, cause: run.BareReason(ev.Reason)}
	if ev.Need != nil {
		res.cause, res.afterFailure = cmp.Or(ev.Need.Cause, ev.Need.Reason, res.cause), ev.Need.Failure != nil
		res.nothingToHandle = ev.Need.Verdict != run.VerdictWait &&
			slices.ContainsFunc(j.def.Needs, func(n job.Need) bool { return n.Job == ev.Need.Job && n.Result() != job.OnSuccess })
	}
	never := slices.ContainsFunc(r.needs(), func(n job.Need) bool { v, _ := w.verdict(r, n); return v == run.VerdictNever })
	timedOut := w.now.Sub(r.since) >= j.def.NeedsTimeout && len(r.needs()) > 0
	followed := j.every == 0 && r.due > 0 && w.jobs[j.def.Follows()].results[r.due].state == run.ResultSkipped && r.caughtUp
	inWay := func(o *modelRun) bool {
		return o.since.Before(dayAt(r.due)) || r.due < 0
	}
	newer := func(o *modelRun) bool { return o.due > r.due || o.trigger.Manual() || r.trigger.Manual() }
	// docs/reference/limits.md: "When 100 runs of a job wait, a request for another is refused".
	// docs/reference/limits.md: "A new due time takes the place of the oldest blocked run".
	// docs/reference/limits.md: "After needs_timeout, it counts as missed".
	w.must(map[string]bool{
		run.ReasonPaused:            j.paused && r.isDueTime(),
		run.ReasonStartDeadline:     w.tooLate(r),
		run.ReasonQueueFull:         j.def.MaxUnfinished > 0 && r.alike() >= j.def.MaxUnfinished,
		run.ReasonMissed:            r.missed || followed || r.postponed && (r.trigger == run.TriggerCatchUp || w.now.Sub(dayAt(r.due)) > j.def.NeedsTimeout) || j.every == 0 && never,
		run.ReasonCancelled:         w.cancelled[r.backfill] || w.cancelled[string(r.id)],
		run.ReasonOverlap:           j.def.Overlap == job.OverlapSkip && slices.ContainsFunc(r.rivals(), inWay),
		run.ReasonReplaced:          j.def.Overlap == job.OverlapReplace && r.competes() && (slices.ContainsFunc(r.rivals(), newer) || len(j.owed) > 0),
		run.ReasonUpstreamSkipped:   never || followed,
		run.ReasonUpstreamSucceeded: never,
		run.ReasonUpstreamFailed:    never || timedOut || w.waiting(j) > w.limit && r.blocked(),
		run.ReasonLock:              w.waitedAWeek(r) || w.tooLate(r),
		run.ReasonNeedsTimeout:      timedOut,
		run.ReasonNeedsFull:         w.waiting(j) >= w.limit && r.blocked() || r.trigger.Manual() && r.since.Equal(w.now),
	}[run.BareReason(ev.Reason)], r, "it is skipped as %s without cause", ev.Reason)
	r.end(res)
}

// waiting counts the runs of a job that have not begun.
func (w *world) waiting(j *modelJob) (n int) {
	for _, r := range j.runs {
		if !r.running {
			n++
		}
	}
	return n
}

// lags reports whether a job has left due times undecided. At its limit it may.
//
// docs/reference/limits.md: "If none is blocked, the due time is postponed until there is room".
func (w *world) lags(j *modelJob) bool {
	return w.waiting(j) >= w.limit || j.every == 0 && w.lags(w.jobs[j.def.Follows()])
}

// judgeRest requires that the shards have left nothing undone.
func (w *world) judgeRest() {
	for _, name := range slices.Sorted(maps.Keys(w.jobs)) {
		j := w.jobs[name]
		for _, r := range j.owed {
			r.postponed = true
			backfillWaits := r.backfill != "" && (w.holdsBackfills(j) || r.backfillIsFull())
			timerWaits := r.timer && w.holdsTimer(r)
			if w.waiting(j) >= w.limit || backfillWaits || timerWaits {
				continue
			}
			// A repair leaves out a due time if another run of it has succeeded, or is under way.
			// docs/jobs/chains.md: "A repair does not repeat runs that have succeeded or are in progress".
			underWay := slices.ContainsFunc(j.runs, func(o *modelRun) bool { return o.due == r.due && !o.dryRun })
			hasRun := underWay || j.results[r.due].state == run.ResultSucceeded
			w.must(r.repair && hasRun, r, "it is owed and has no run")
			delete(j.owed, r.due)
		}
		for _, r := range j.runs {
			if r.awaitsRoom && w.lags(j) {
				continue
			}
			w.must(r.running || len(r.needs()) > 0 || w.full(r, "") || w.held(r) != "" || w.behind(r) || w.awaitsItsBackfill(r), r, "it could start")
			// docs/jobs/chains.md: "needs_timeout does not end that wait".
			if !r.blocked() && w.awaitsChain(r) {
				r.awaitedChain = w.now
			}
			// docs/reference/needs.md: "If the timeout passes while no scheduler runs, the run gets the whole timeout again".
			// docs/reference/needs.md: "waits for it, with a new needs_timeout".
			waited := min(w.now.Sub(r.since), w.now.Sub(w.resumed), w.now.Sub(r.timeoutRenewed), w.now.Sub(r.awaitedChain))
			w.must(len(r.needs()) == 0 || waited < j.def.NeedsTimeout+time.Hour, r, "it waits beyond its timeout")
			w.must(r.running || !w.tooLate(r), r, "it waits beyond its deadline")
			for _, n := range r.needs() {
				w.judgeWait(r, n)
			}
		}
	}
}

// judgeWait requires that a need is still open, and is called blocked if and only if it is.
func (w *world) judgeWait(r *modelRun, n job.Need) {
	up, told := w.jobs[n.Job], r.told[n.Job]
	if w.forgotten(r, &told) || w.lags(up) || r.job.every == 0 && w.lags(w.jobs[r.job.def.Follows()]) {
		return
	}
	verdict, res := w.verdict(r, n)
	w.must(verdict == run.VerdictWait, r, "it waits for %v (%+v), which in the model is %s", n, told, verdict)
	if n.Match == job.MatchAll {
		return // any of its due times may be the one that is named
	}
	// The shard cannot tell whether a repetition is the needed one if it has forgotten the result, or if a backfill
	// has adopted that due time before it has come to it.
	// docs/reference/needs.md: "A run that needs a forgotten result does not count as blocked while that job repeats an earlier due time".
	unsure := told.Result == run.ResultUnknown || told.Result == run.ResultPending && told.Run == ""
	repeatsEarlier := func(o *modelRun) bool {
		repeats := o.backfill != "" || o.trigger == run.TriggerRequeue
		return repeats && !o.dryRun && o.due <= max(r.due, r.requested)
	}
	if unsure && !told.Blocked && slices.ContainsFunc(up.runs, repeatsEarlier) {
		return
	}
	blocked := res.state != run.ResultPending || res.by != nil && res.by.blocked()
	repairs := func(o *modelRun) bool {
		return len(o.needs()) == 0 && up.results[o.due] == res && res.by == nil && !o.dryRun
	}
	w.must(told.Blocked == (blocked && !slices.ContainsFunc(up.runs, repairs)), r, "%v is told as %+v, but is %+v", n, told, res)
}

// forgotten reports whether a status comes from a result that the shards have forgotten, and may have.
// Of a forgotten success, they may only know that a repetition failed.
//
// docs/reference/limits.md: "a run that needs an older one is blocked until a repair".
func (w *world) forgotten(r *modelRun, s *run.NeedStatus) bool {
	if s.Job == "" { // the need has not answered
		return false
	}
	// A success that a request has brought no longer counts once its job declares an output that it lacks.
	// docs/reference/needs.md: "A success that lacks a declared output, such as one from before you added it, blocks its dependants".
	fromLedger := r.trigger.Manual() && r.inChain[s.Job] == ""
	lacksOutput := fromLedger && r.brought[s.Job] == "" && len(w.jobs[s.Job].def.Outputs) > 0
	if !r.mayForget[s.Job] && !lacksOutput {
		return false
	}
	res := w.jobs[s.Job].results[w.dueOf(s.Due)]
	return s.Result == run.ResultUnknown || s.Result == run.ResultExpired || s.Result == run.ResultFailed && res != nil && res.failedAgain
}
