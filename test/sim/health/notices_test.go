package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// sentNotice is a notice that a target has got.
type sentNotice struct {
	*run.Notice
	target   string
	resolved bool
	// takenBack says that it is about due times that a wrong clock has skipped or queued. They can be missed or late again.
	takenBack bool
}

func (f *facts) got(target string, fits func(sentNotice) bool) bool {
	return slices.ContainsFunc(f.sent, func(n sentNotice) bool { return n.target == target && fits(n) })
}

func aboutFailure(when job.When) bool {
	return when == job.WhenFailed || when == job.WhenFailing || when == run.WhenPaused
}

func wants(rule *job.Notify, when job.When) bool { return slices.Contains(rule.When, when) }

// judgeNotice requires that a notice is true, wanted and new.
func (w *world) judgeNotice(f *facts, n *run.Notice) {
	w.must(!w.ids[n.ID], f, "the ID of this %s was used before", n.When)
	w.ids[n.ID] = true
	n.At = w.now
	// docs/runbooks/ClockJumped.md: "Notices can be false, ignore every, and come again later".
	w.must(w.skew > 0 || w.mayBeTrue(f, n), f, "%s is false", n.When)
	if n.When == job.WhenRecovered {
		w.resolve(f, n)
		return
	}
	w.must(f.mutes.at(w.now) == (len(n.To) == 0), f, "%s ignores the mute, or its end", n.When)
	for _, target := range n.To {
		i := slices.IndexFunc(f.def.Notify, func(rule job.Notify) bool { return rule.To[0] == target })
		w.must(i >= 0, f, "%s has no rule", target)
		rule := &f.def.Notify[i]
		wantsFailures := aboutFailure(n.When) && slices.ContainsFunc(rule.When, aboutFailure)
		w.must(wants(rule, n.When) || wantsFailures, f, "%s does not want %s", target, n.When)

		change := latest(f.edited, w.suspends.endOf(f.mutes.lastEnd(w.now)), w.tookOver)
		knows := f.got(target, func(old sentNotice) bool { return !old.resolved && !old.takenBack && sameSubject(old.Notice, n) })
		tooSoon := f.got(target, func(old sentNotice) bool {
			return old.When == n.When && old.At.After(change) && w.now.Sub(old.At) < rule.Every
		})
		floods := n.When == job.WhenNotDone && f.got(target, func(old sentNotice) bool { return old.When == n.When && old.At.Equal(w.now) })
		w.must(!floods, f, "%s gets several not_done at once", target)
		w.must(!knows || w.mayRepeat(f, rule, n), f, "%s knows of this %s already", target, n.When)
		// docs/runbooks/ClockJumped.md: "Notices can be false, ignore every, and come again later".
		// docs/operating/pausing.md: "Belfry pauses this job and tells the targets of failed and failing".
		w.must(!tooSoon || n.When == run.WhenPaused || w.skew > 0, f, "%s gets %s too soon", target, n.When)
		aboutDueTime := n.When == job.WhenMissed || n.When == job.WhenLate && n.Due.After(w.now)
		takenBack := w.skew > 0 && aboutDueTime
		f.sent = append(f.sent, sentNotice{Notice: n, target: target, resolved: n.Incident == "", takenBack: takenBack})
	}
}

// mayRepeat lists when a target may hear of something twice.
func (w *world) mayRepeat(f *facts, rule *job.Notify, n *run.Notice) bool {
	unmuted, edited := !f.mutes.lastEnd(w.now).Before(w.rested), f.edited.Equal(w.now)
	if aboutFailure(n.When) { // it was told early, after a mute or an edit, and now its in_a_row is reached
		// docs/operating/pausing.md: "When the mute ends, the targets are told what is still wrong".
		// docs/reference/notices.md: "A target that you add is told at once of what is wrong with the job".
		toldEarly := len(f.mutes) > 0 || f.edited.After(begin())
		return unmuted || n.When == run.WhenPaused || toldEarly && n.Count == rule.InARow
	}
	// An incident remembers ten runs.
	// docs/reference/limits.md: "after a mute or an edit, an earlier one can come again".
	unfinished := len(f.duesAfter(f.lastSuccessEverywhere())) + len(f.timers)
	return (unmuted || edited) && unfinished >= 5 && n.Run != "" && n.When != job.WhenStalled
}

func sameSubject(a, b *run.Notice) bool {
	oncePerIncident := a.When == job.WhenFailing || a.When == job.WhenStalled
	sameRun := a.Run == b.Run && a.Attempt == b.Attempt && a.Due.Equal(b.Due) && a.Until.Equal(b.Until)
	return a.When == b.When && (oncePerIncident || sameRun)
}

func (w *world) mayBeTrue(f *facts, n *run.Notice) bool {
	ran := func(fits func(*command) bool) bool {
		return f.any(func(c *command) bool { return c.Due.Equal(n.Due) && (c.ID == n.Run || c.Host != "") && fits(c) })
	}
	switch n.When {
	case job.WhenFailed, job.WhenFailing, run.WhenPaused:
		// A failed attempt is the last one if its retry is given up, because the events are lost.
		// docs/operating/failures.md: "the jobs send failed and missed".
		retryGivenUp := w.lostEvents.Equal(w.now) && ran(func(c *command) bool { return c.state == run.StateFailed })
		requestGivenUp := w.lostEvents.Equal(w.now) && n.Trigger == run.TriggerManual && !ran((*command).hasResult)
		return ran((*command).failed) || retryGivenUp || requestGivenUp || n.Run == "" && f.any((*command).failed) || w.mayFailUnstarted(f)
	case job.WhenSucceeded:
		return ran((*command).succeeded)
	case job.WhenOutput:
		return ran(func(c *command) bool { return c.state == run.StateFailed })
	case job.WhenLate:
		if w.holds.at(w.now) {
			return n.Run == "" && w.mayBeForgotten(f)
		}
		return !w.now.Before(n.Until) && (n.Host != "" || !ran(func(c *command) bool { return c.started.Before(n.Until) }))
	case job.WhenLong:
		return ran(func(c *command) bool {
			return w.ran(c, time.Time{}) >= cmp.Or(f.def.ExpectedDuration, f.usually+1)
		})
	case job.WhenMissed:
		return !w.undisturbed(f) && (f.def.Each != "" || f.firstOf(n.Due) == nil)
	case job.WhenSkipped:
		return f.def.Each != "" || f.firstOf(n.Since) == nil
	case job.WhenRecovered:
		// docs/reference/notices.md: "Deleting a job resolves its incidents, and so can removing all of its rules".
		rulesAreGone := n.Due.IsZero() && len(f.def.Notify) == 0
		justFailed := !f.lastEnd((*command).failed).Before(w.rested)
		return rulesAreGone || n.Run == "" || ran((*command).succeeded) && (w.failing(f) != must || justFailed)
	case job.WhenStalled, job.WhenNoSuccess, job.WhenNotDone:
	}
	return w.verdicts(f)[n.When] != mustNot
}

func (w *world) resolve(f *facts, n *run.Notice) {
	for _, target := range slices.Concat(n.To, n.Resolve) {
		knew := false
		for i := range f.sent {
			if old := &f.sent[i]; old.target == target && slices.Contains(n.Closes, old.Incident) {
				knew, old.resolved = true, true
			}
		}
		w.must(knew, f, "%s hears of the end of an incident that it does not know", target)
	}
}

// judgeTargets requires that the targets know what they must, and that a success has resolved their incidents.
func (w *world) judgeTargets(f *facts, v map[job.When]verdict) {
	success := f.lastSuccessEverywhere()
	for _, n := range f.sent {
		// docs/reference/states.md: "A single run can stall its job too, even if later runs succeed".
		hungMeanwhile := n.When == job.WhenStalled && f.any(func(c *command) bool {
			return success.Sub(c.started) >= time.Minute && !cmp.Or(c.ended, w.now).Before(success) && !c.ownSuccess()
		})
		w.must(n.resolved || hungMeanwhile || !n.At.Before(success), f, "the %s of %s is not resolved", n.When, n.target)
	}
	for i := 0; i < len(f.def.Notify) && !f.mutes.at(w.now); i++ {
		rule := &f.def.Notify[i]
		// docs/reference/notices.md: "a rule sends at most one notice an hour for each word in its when".
		mayBeThrottled := f.got(rule.To[0], func(n sentNotice) bool { return w.now.Sub(w.knownTime(n.At)) < rule.Every })
		if !mayBeThrottled {
			w.judgeConditions(f, rule, v)
		}
		if rule.Every == 0 && f.def.Each == "" {
			w.judgeRuns(f, rule)
			w.judgeWaits(f, rule)
		}
	}
}

func (w *world) judgeConditions(f *facts, rule *job.Notify, v map[job.When]verdict) {
	target := rule.To[0]
	knowsOfFailure := f.got(target, func(n sentNotice) bool { return !n.resolved && aboutFailure(n.When) })
	for _, when := range rule.When {
		knows := f.got(target, func(n sentNotice) bool { return !n.resolved && n.When == when })
		if when == job.WhenFailing || when == job.WhenStalled {
			// docs/reference/notices.md: "A target that knows that the job is failing does not get it".
			knows = knows || knowsOfFailure
		}
		// docs/reference/notices.md: "says nothing of one or two failures".
		waitsForMore := when == job.WhenFailing && rule.InARow > 1
		// docs/operating/pausing.md: "After three failed runs in a row, Belfry pauses this job".
		mayBePaused := when == job.WhenStalled && f.mayPauseItself()
		w.must(v[when] != must || knows || waitsForMore || mayBePaused, f, "%s is not told of %s", target, when)
	}
}

func (w *world) judgeRuns(f *facts, rule *job.Notify) {
	for _, c := range f.commands {
		justEnded := c.ended.After(w.rested) && c.ended.After(f.mutes.lastEnd(w.now))
		long := c.ended.IsZero() && f.def.ExpectedDuration > 0 && w.ran(c, f.corrected) > f.def.ExpectedDuration
		// docs/jobs/notices.md: "Backfills do not send notices, except recovered".
		if c.Trigger == run.TriggerBackfill || !justEnded && !long {
			continue
		}
		expected := map[job.When]bool{job.WhenFailed: c.failed(), job.WhenSucceeded: c.succeeded(), job.WhenOutput: c.state == run.StateFailed, job.WhenLong: long}
		for _, when := range rule.When {
			// After a mute or an edit, one notice stands for all long runs.
			// docs/operating/pausing.md: "When the mute ends, the targets are told what is still wrong".
			about := func(n sentNotice) bool { return n.When == when && n.At.After(c.started) && (n.Run == c.ID || long) }
			w.must(!expected[when] || f.got(rule.To[0], about), f, "%s is not told of %s for %.4s", rule.To[0], when, c.ID)
		}
	}
}

// judgeWaits requires notices about timers and due times that have not started.
func (w *world) judgeWaits(f *facts, rule *job.Notify) {
	// docs/jobs/notices.md: "waiting for a dependency only counts if the run is blocked".
	if f.mayPauseItself() || len(f.def.Needs) > 0 {
		return
	}
	expect := func(when job.When, certain bool, since time.Time) {
		told := func(n sentNotice) bool { return n.When == when && !n.At.Before(since) }
		w.must(!certain || !wants(rule, when) || f.got(rule.To[0], told), f, "%s is not told of %s since %s", rule.To[0], when, stamp(since))
	}
	resumed := f.pauses.lastEnd(w.now)
	for _, due := range f.timers {
		from := latest(due, resumed, w.outages.lastEnd(w.now), w.drains.lastEnd(w.now))
		expect(job.WhenLate, w.now.Sub(from) > 2*rule.LateAfter, due)
	}
	dues := f.duesAfter(latest(resumed, f.asked, f.lastStart(), w.outages.lastEnd(w.now), w.drains.lastEnd(w.now)))
	behindHungRun := f.any(func(c *command) bool { return c.ended.IsZero() && !c.Trigger.Manual() })
	if len(dues) > 0 && behindHungRun && f.def.StartDeadline == 0 {
		expect(job.WhenLate, f.def.Overlap == job.OverlapQueue && w.now.Sub(dues[0]) > rule.LateAfter+f.def.Jitter && len(f.dues) < 100, dues[0])
		expect(job.WhenSkipped, f.def.Overlap == job.OverlapSkip && len(f.duesAfter(latest(dues[0], f.edited))) >= 3, begin())
	}
	// The shard has just come back, and catch_up gives up what no worker had been given.
	for _, due := range f.duesAfter(latest(w.rested.Add(lead), w.lostEvents)) {
		lost := w.now.Sub(due) > time.Minute && f.def.CatchUp.Policy == job.CatchUpNone && f.owes(due, w.now)
		expect(job.WhenMissed, lost && w.tookOver.Equal(w.now), w.now)
	}
}
