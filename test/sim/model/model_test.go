package model

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Due times are the days of one month, from 1. A chain of requested runs has a negative number instead.
const lastDay = 31

// modelJob is a job, with all that has happened to it.
type modelJob struct {
	def      job.Job
	every    int // days; 0 for a job that has the due times of its first need
	holidays []int
	paused   bool
	onHold   bool
	// results has an entry for each due time that has come and counts.
	results map[int]*result
	// owed has the due times that are to get a run and have none yet.
	owed map[int]*modelRun
	runs []*modelRun // unfinished
	// failedDryRuns wait for a requeue.
	failedDryRuns []*modelRun
	// notDone has the days of its notices about done_by. wasPaused is the last day on which it was paused.
	notDone   []int
	wasPaused int
	// succeeded is the latest day of a run that has succeeded and was no dry run.
	succeeded int
}

type result struct {
	state  run.Result // pending, succeeded, failed or skipped
	output string
	by     *modelRun
	// chain and params are those of the run that has ended.
	chain, params string
	// cause is the first reason of a skip up the chain, and afterFailure says that it was a failure.
	cause        string
	afterFailure bool
	// nothingToHandle says that it was skipped as a handler or a teardown, which is no loss even if its job is none any more.
	nothingToHandle bool
	// failedAgain says that a repetition of the success has failed.
	failedAgain bool
	// mendedInPart says that a host has succeeded since the failure, so that none may be left.
	mendedInPart bool
}

type modelRun struct {
	id       run.ID
	job      *modelJob
	due      int
	today    int // when it began to wait
	trigger  run.Trigger
	backfill string
	// repair says that its backfill is one, and hosts are those to which that limits it.
	repair, timer bool
	hosts         []string
	// requested is the day of a run that is no due time, and ready when it was due and its needs were met.
	requested int
	ready     time.Time
	// chain is the chain that it is part of, and inChain has that of each need.
	chain   string
	inChain map[string]string
	// chainNeeds are the needs that take part in the chain of its backfill.
	chainNeeds []string
	// final has what each need meant when its last answer was sent.
	final map[string]finalAnswer
	// missed says that the job's catch-up policy leaves it out, and postponed that it found no room at first.
	missed, postponed bool
	// caughtUp says that it was decided late, after an outage or for want of room.
	caughtUp bool
	// inputs has the output of each need that is decided.
	inputs map[string]string
	// brought has the output of each need that its request took from the ledger.
	brought map[string]string
	// told has the latest status of each need, by the shards. mayForget has the needs whose results they
	// may have forgotten: the run was not foreseen, and its request did not bring them.
	told            map[string]run.NeedStatus
	mayForget       map[string]bool
	since           time.Time
	running, queued bool
	needsThen       []job.Need
	// ignoresNeeds and dryRun are the flags of its backfill. parallel is how many runs that may have at once.
	ignoresNeeds, dryRun bool
	parallel             int
	// params is the value of the parameter in its backfill.
	params string
	// timeoutRenewed is when an edit gave it a need after it had waited for its turn beyond needs_timeout.
	timeoutRenewed time.Time
	// awaitedChain is when it was last seen waiting for the backfill of a chain, which renews its timeout.
	awaitedChain time.Time
	// awaitsRoom says that an edit has given it a need while its job had no room for another waiting run.
	awaitsRoom bool
	// ends counts how its parts have ended.
	ends map[run.State]int
}

type finalAnswer struct {
	verdict run.Verdict
	result
}

type model struct {
	jobs  map[string]*modelJob
	today int
}

// counts reports whether a day is a due time of a job.
func (m *model) counts(j *modelJob, day int) bool {
	if day >= 1 && day <= m.today { // an edit does not change the past
		return j.results[day] != nil
	}
	if slices.Contains(j.holidays, day) {
		return false
	}
	if j.every == 0 {
		return m.counts(m.jobs[j.def.Follows()], day)
	}
	return (day-1)%j.every == 0
}

// nextDay returns the due time after or, with step -1, before a day.
func (m *model) nextDay(j *modelJob, day, step int) int {
	for day += step; day > 0 && !m.counts(j, day); day += step {
		continue
	}
	return day
}

// needs returns those of a run that are not decided.
func (r *modelRun) needs() []job.Need {
	all := slices.Clone(r.job.def.Needs)
	if r.job.def.DependsOnPast && r.due > 0 {
		all = append(all, job.Need{Job: r.job.def.Name})
	}
	return slices.DeleteFunc(all, func(n job.Need) bool {
		_, decided := r.inputs[n.Job]
		return decided || r.running || r.queued || r.ignoresNeeds
	})
}

// window returns the due times that a need is about, the newest first.
func (m *model) window(r *modelRun, n job.Need) (days []int) {
	last, first := r.due, m.nextDay(r.job, r.due, -1)+1
	switch {
	case r.due < 0 && r.inChain[n.Job] != "":
		return []int{r.due}
	case r.due < 0:
		last, first = r.requested, m.nextDay(r.job, r.requested+1, -1)+1
	case n.Job == r.job.def.Name:
		last--
	}
	for day := last; day > 0; day-- {
		if m.jobs[n.Job].results[day] != nil && (days == nil || n.Match == job.MatchAll && day >= first) {
			days = append(days, day)
		}
	}
	return days
}

// verdict says what a need means for a run now, and which result decides.
func (m *model) verdict(r *modelRun, n job.Need) (run.Verdict, *result) {
	verdict, res := m.verdictByResults(r, n)
	takesOldSuccess := verdict == run.VerdictMet && res.state == run.ResultSucceeded && r.inChain[n.Job] == ""
	if !takesOldSuccess {
		return verdict, res
	}
	// docs/jobs/chains.md: "A due time that a chain has yet to repeat counts as unfinished".
	up, days := m.jobs[n.Job], m.window(r, n)
	for day, owed := range up.owed {
		upToStandIn := day > days[0] && slices.ContainsFunc(slices.Collect(maps.Keys(up.results)), func(d int) bool { return d >= day && up.results[d] == res })
		if owed.chain != "" && day > 0 && (slices.Contains(days, day) || upToStandIn) {
			return run.VerdictWait, &result{state: run.ResultPending}
		}
	}
	return verdict, res
}

// awaitsChain reports whether a run waits, perhaps through other runs, for the backfill of a chain.
func (m *model) awaitsChain(r *modelRun) bool {
	return slices.ContainsFunc(r.needs(), func(n job.Need) bool {
		up := m.jobs[n.Job]
		for _, o := range slices.Concat(up.runs, slices.Collect(maps.Values(up.owed))) {
			ofBackfill := o.backfill != "" && o.decides()
			awaited := o.id != "" && o.id == r.told[n.Job].Run
			if ofBackfill && o != r {
				return true
			}
			if awaited && m.awaitsChain(o) {
				return true
			}
		}
		return false
	})
}

// verdictByResults is like verdict, but does not look at what chains have yet to repeat.
func (m *model) verdictByResults(r *modelRun, n job.Need) (run.Verdict, *result) {
	up, days := m.jobs[n.Job], m.window(r, n)
	for day, owed := range up.owed {
		if day <= r.due && owed.chain != "" && owed.chain == r.inChain[n.Job] {
			return run.VerdictWait, &result{state: run.ResultPending} // the chain has not come that far
		}
	}
	switch {
	case len(days) == 0 && up == r.job:
		return run.VerdictMet, &result{}
	case len(days) == 0:
		return run.VerdictWait, &result{state: run.ResultNone}
	case n.Result() == job.OnSuccess:
		return m.onSuccess(r, n, days)
	}
	var open *result
	for _, day := range slices.Backward(days) {
		res := up.results[day]
		failed := res.state == run.ResultFailed || n.On == job.OnAnyFailure && (res.afterFailure || m.heldByFailure(res))
		if failed && n.On != job.OnAlways {
			return run.VerdictMet, res
		}
		if res.state == run.ResultPending && (n.On != job.OnAlways || !m.heldByFailure(res) || m.busy(res.by)) {
			open = res
		}
	}
	again := m.repetition(r, up, days[0], up.results[days[0]])
	switch {
	case open != nil:
		return run.VerdictWait, open
	case n.On == job.OnAlways && again != nil && up.results[days[0]].state == run.ResultSkipped:
		return run.VerdictWait, again
	case n.On == job.OnAlways:
		return run.VerdictMet, up.results[days[0]]
	}
	return run.VerdictNever, up.results[days[0]]
}

func (m *model) onSuccess(r *modelRun, n job.Need, days []int) (run.Verdict, *result) {
	up := m.jobs[n.Job]
	newest, single := up.results[days[0]], n.Match != job.MatchAll && up != r.job || days[0] < 0
	if single && superseded(newest) && days[0] > 0 && (r.job.def.Follows() != n.Job || r.due < 0) {
		newest = m.standIn(r, up, days[0])
	}
	for _, day := range days[1:] {
		if up.results[day].state != run.ResultSucceeded {
			return run.VerdictWait, up.results[day]
		}
	}
	if again := m.repetition(r, up, days[0], newest); again != nil && single {
		return run.VerdictWait, again
	}
	skippedInOwnChain := newest.chain != "" && newest.chain == r.inChain[n.Job]
	awaitsRepair := newest.afterFailure && r.repeats() && !skippedInOwnChain
	switch {
	case newest.state == run.ResultSkipped && single && !awaitsRepair:
		return run.VerdictNever, newest
	case newest.state != run.ResultSucceeded, len(up.def.Outputs) > 0 && newest.output == "" && up != r.job:
		return run.VerdictWait, newest
	}
	return run.VerdictMet, newest
}

// repeats reports whether r is a requeue or part of a repair.
func (r *modelRun) repeats() bool { return r.trigger == run.TriggerRequeue || r.repair }

// repetition returns what a requeue or a repair waits for if the result that it needs is a skip or a failure, and
// that due time or one up to its stand-in is being run again.
func (m *model) repetition(r *modelRun, up *modelJob, needed int, res *result) *result {
	unmet := res.state == run.ResultSkipped || res.state == run.ResultFailed
	if !r.repeats() || !unmet || needed < 0 {
		return nil
	}
	last := needed
	for day, other := range up.results {
		if other == res {
			last = day
		}
	}
	for _, o := range up.runs {
		if needed <= o.due && o.due <= last && !o.dryRun {
			return &result{state: run.ResultPending, by: o}
		}
	}
	if owed := up.owed[needed]; owed != nil && !owed.dryRun {
		return &result{state: run.ResultPending}
	}
	return nil
}

func superseded(res *result) bool {
	return res.state == run.ResultSkipped && slices.Contains([]string{
		run.ReasonMissed, run.ReasonOverlap, run.ReasonReplaced, run.ReasonHostsMissed,
		run.ReasonStartDeadline, run.ReasonQueueFull, run.ReasonLock,
	}, res.cause)
}

// standIn returns the result of the next due time that does the work of a superseded one, if that is soon enough.
//
// docs/reference/needs.md: "only waits for such a stand-in if that is due within half of its own interval".
func (m *model) standIn(r *modelRun, up *modelJob, skipped int) *result {
	due := r.due
	if due < 0 {
		due = r.requested
	}
	latest := (due + m.nextDay(r.job, due, 1)) / 2
	if r.trigger != run.TriggerBackfill {
		latest = max(latest, r.today)
	}
	for day := skipped + 1; day <= latest; day++ {
		if res := up.results[day]; res != nil && !superseded(res) {
			return res
		} else if day > m.today && m.counts(up, day) {
			return &result{state: run.ResultPending}
		}
	}
	return up.results[skipped]
}

// blocked reports whether a run does not start unless somebody acts. judgeWait checks that the
// shards say so of the right needs.
func (r *modelRun) blocked() bool {
	return slices.ContainsFunc(r.needs(), func(n job.Need) bool { return r.told[n.Job].Blocked })
}

// heldByFailure reports whether a result is pending because a run further up has failed.
func (m *model) heldByFailure(res *result) bool {
	return res.state == run.ResultPending && res.by != nil && res.by.blocked() &&
		slices.ContainsFunc(res.by.needs(), func(n job.Need) bool { return res.by.told[n.Job].Failure != nil })
}

// busy reports whether something that a run waits for is still under way.
func (m *model) busy(r *modelRun) bool {
	return slices.ContainsFunc(r.needs(), func(n job.Need) bool {
		status := r.told[n.Job]
		for day, owed := range r.job.owed {
			if n.Job == r.job.def.Name && owed.chain != "" && day < r.due {
				return true
			}
		}
		return !status.Blocked || slices.ContainsFunc(m.jobs[n.Job].runs, func(o *modelRun) bool { return o.id == status.Run && m.busy(o) })
	})
}

// behind reports whether overlap: queue makes a run wait for an earlier due time.
//
// docs/reference/admission.md: "a due time also waits for an earlier one whose needs are not met yet, unless that one is blocked".
func (w *world) behind(r *modelRun) bool {
	return r.job.def.Overlap == job.OverlapQueue && slices.ContainsFunc(r.job.runs, func(o *modelRun) bool {
		byArrival := len(o.needs()) == 0 && (o.trigger == run.TriggerRequeue || r.trigger == run.TriggerRequeue)
		heldBack := len(o.needs()) == 0 && w.held(o) != ""
		return o.backfill == r.backfill && !byArrival && !heldBack && !o.blocked() && !o.running && (0 < o.due && o.due < r.due || r.due < o.due && o.due < 0)
	})
}

// decides reports whether a repetition replaces the result of its due time, whatever its end: if it is
// part of a chain, or if the next due time waits for it.
func (r *modelRun) decides() bool {
	return r.chain != "" || r.backfill != "" && r.job.def.DependsOnPast && !r.dryRun
}

// end records the end of a run. One that only repeats a due time cannot undo a success.
func (r *modelRun) end(res result) {
	r.job.runs = slices.DeleteFunc(r.job.runs, func(o *modelRun) bool { return o == r })
	res.chain, res.params = r.chain, r.params
	if res.state == run.ResultSucceeded && !r.dryRun {
		day := r.due
		if day < 0 {
			day = r.requested
		}
		r.job.succeeded = max(r.job.succeeded, day)
	}
	switch old := r.job.results[r.due]; {
	case r.dryRun && res.state == run.ResultFailed:
		r.job.failedDryRuns = append(r.job.failedDryRuns, r)
	case old == nil, r.dryRun:
	case old.by == r,
		res.state == run.ResultSucceeded && (old.by == nil || !old.by.decides()),
		res.state == run.ResultFailed && (old.state == run.ResultSkipped || old.state == run.ResultFailed):
		*old = res
	case res.state == run.ResultFailed:
		old.failedAgain = true
	case res.nothingToHandle && old.state == run.ResultSkipped: // a backfill has shown that the skip was no loss
		old.nothingToHandle = true
	}
}
