package health

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type verdict int

const (
	may verdict = iota
	must
	mustNot
)

func verdictOf(certain, possible bool) verdict {
	switch {
	case certain:
		return must
	case possible:
		return may
	}
	return mustNot
}

// verdicts judges the conditions of a job, by the words of their notices.
func (w *world) verdicts(f *facts) map[job.When]verdict {
	return map[job.When]verdict{
		job.WhenFailing: w.failing(f), job.WhenStalled: w.stalled(f), job.WhenNoSuccess: w.noSuccess(f), job.WhenNotDone: w.notDone(f),
	}
}

// judgeShown compares what commands and pages show with the verdicts.
func (w *world) judgeShown(f *facts, shown *jobs.JobState, v map[job.When]verdict) {
	h := shown.Health()
	w.stalls[v[job.WhenStalled]]++
	w.must(v[job.WhenFailing] != must || h.Failing, f, "a failure is hidden")
	w.must(v[job.WhenFailing] != mustNot || !h.Failing, f, "failing is false")
	w.must(v[job.WhenStalled] != must || !h.Is("ok"), f, "it does not do its work, and looks fine")
	w.must(v[job.WhenStalled] != mustNot || !h.Stalled, f, "stalled is false")
	deadlines := []verdict{v[job.WhenNoSuccess], v[job.WhenNotDone]}
	w.must(!slices.Contains(deadlines, must) || h.NotInTime, f, "a missed deadline is hidden: %v", deadlines)
	w.must(slices.Min(deadlines) != mustNot || !h.NotInTime, f, "overdue is false")
}

// failing: a success ends the failures before it, but a backfill or a requeue only those up to its due time.
//
// docs/reference/states.md: "A backfill, a requeue or a replay does not if it is for an earlier due time".
func (w *world) failing(f *facts) verdict {
	var certain, possible bool
	success := f.lastEnd((*command).ownSuccess)
	for _, c := range f.commands {
		if !c.failed() {
			continue
		}
		repaired := f.any(func(s *command) bool { return s.succeeded() && !s.doesWorkUntil().Before(c.doesWorkUntil()) })
		scheduled := !c.Trigger.Manual()
		possible = possible || !repaired
		certain = certain || !repaired && scheduled && c.ended.After(success)
	}
	return verdictOf(certain, possible && !f.lastEnd((*command).failed).Before(success) || w.mayFailUnstarted(f))
}

// mayFailUnstarted: a retry or a timer also fails if it waits for a worker or a lock for too long.
// So does a waiting timer when the events expire.
func (w *world) mayFailUnstarted(f *facts) bool {
	awaitsRetry := func(c *command) bool { return c.TimerKey != "" && c.state == run.StateFailed && !c.last }
	// docs/operating/failures.md: "A timer that may have fired becomes a dead letter".
	timerGivenUp := (len(f.timers) > 0 || f.any(awaitsRetry)) && !w.lostEvents.IsZero()
	// docs/reference/admission.md: "a worker, in all other cases | 7 days".
	retryGivenUp := !f.healthy && f.def.Retries > 0 && len(w.drains) > 0 && w.period >= 24*time.Hour
	return timerGivenUp || retryGivenUp
}

// undisturbed reports whether the job always succeeds, and no outage or drain has been in its way.
func (w *world) undisturbed(f *facts) bool {
	return f.healthy && f.sometimes == 0 && len(w.outages)+len(w.drains) == 0
}

// noSuccess: the limit has passed, without the time of pauses and skips.
func (w *world) noSuccess(f *facts) verdict {
	within := f.def.ExpectSuccessWithin
	if within == 0 {
		return mustNot
	}
	success := latest(w.knownTime(f.lastEnd((*command).succeeded)), w.mistakenUntil)
	if f.def.Each != "" { // a run on several hosts ends when a scheduler has heard from all
		// docs/reference/states.md: "the end of a pause, and a success on several hosts, count from when a scheduler is back".
		success = latest(success, w.outages.lastEnd(w.now))
	}
	// docs/reference/states.md: "A requested pause stops that clock, and a skip stops it until the next due time".
	counted, graceEnds := w.now.Sub(success)-f.pauses.within(success, w.now), time.Time{}
	surely := f.lastSuccessEverywhere() // a backfill may not count
	for _, due := range f.skipped {
		if next := f.nextDue(due); next.After(surely) {
			counted -= next.Sub(due)
			graceEnds = latest(graceEnds, next)
		}
	}
	// docs/reference/states.md: "the job also gets the next one, and its usual time to run".
	if end := latest(f.pauses.lastEnd(w.now), graceEnds); end.After(surely) {
		graceEnds = f.nextDue(latest(end, w.outages.lastEnd(w.now))).Add(f.longest())
	}
	// docs/reference/states.md: "Before its first success, that time is the limit minus the interval".
	if neverSucceeded := surely.Equal(begin()); neverSucceeded && f.def.ExpectedDuration == 0 && graceEnds.After(surely) {
		graceEnds = graceEnds.Add(within) // nobody knows its usual time
	}
	// docs/reference/states.md: "its longest wait for locks, dependencies and retries".
	if len(f.def.Needs) > 0 && graceEnds.After(surely) {
		graceEnds = graceEnds.Add(2*f.peers[0].longest() + w.period)
	}
	// docs/reference/states.md: "the end of a pause, and a success on several hosts, count from when a scheduler is back".
	counted -= w.outages.within(success, w.now) * time.Duration(min(len(f.pauses), 1)) // a pause ends when a scheduler is back
	certain := counted > within && w.now.After(graceEnds) && !f.pauses.at(w.now)

	counted = w.now.Sub(surely) - f.pauses.within(surely, w.now)
	// docs/operating/pausing.md: "Its expect_success_within and done_by still apply".
	possible := counted >= within && !f.pauses.at(w.now) || f.mayPauseItself()
	return verdictOf(certain, possible && !w.undisturbed(f))
}

// notDone: the last owed due time before done_by has not succeeded. That may be reported early.
//
// docs/reference/states.md: "The job is overdue earlier if that run fails, or starts too late for its usual duration".
func (w *world) notDone(f *facts) verdict {
	if f.def.DoneBy == "" {
		return mustNot
	}
	certain := false
	for _, due := range f.duesAfter(f.lastEnd((*command).succeeded)) {
		by := w.doneBy(due)
		certain = certain || !w.now.Before(by) && !f.nextDue(due).Before(by) && f.owes(due, w.now)
	}
	var done time.Time
	for _, c := range f.commands {
		fromWrongFuture := c.Due.After(c.started.Add(time.Minute))
		if c.ownSuccess() && f.def.Each == "" && !fromWrongFuture {
			done = latest(done, c.doesWorkUntil())
		}
	}
	paused := f.pauses.at(w.now)
	possible := slices.ContainsFunc(f.duesAfter(done), f.mayOwe) && (!paused || f.mayPauseItself())
	return verdictOf(certain && !paused, possible && !w.undisturbed(f))
}

// doneBy returns the deadline after a due time.
func (w *world) doneBy(due time.Time) time.Time {
	by := due.Truncate(24 * time.Hour).Add(w.deadline)
	if by.After(due) {
		return by
	}
	return by.AddDate(0, 0, 1)
}
