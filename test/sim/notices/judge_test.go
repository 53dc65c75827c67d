package notices

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func failuresInARow(rule *job.Notify) int {
	if slices.Contains(rule.When, job.WhenSkipped) {
		return 1
	}
	return max(rule.InARow, 1)
}

func skipsInARow(rule *job.Notify) int { return cmp.Or(rule.InARow, 3) }

func lateAfter(rule *job.Notify) time.Duration { return cmp.Or(rule.LateAfter, 5*time.Minute) }

func wants(rule *job.Notify, kinds ...job.When) bool {
	return slices.ContainsFunc(kinds, func(when job.When) bool { return slices.Contains(rule.When, when) })
}

// judgeNotice requires that a notice is true and wanted, and remembers who got it.
func (w *world) judgeNotice(j *modelJob, n *run.Notice) {
	w.must(!w.ids[n.ID], j, "the ID of this %s was used before", n.When)
	w.ids[n.ID] = true
	w.must(len(n.Muted) == 0 || j.muted() || n.When == job.WhenRecovered, j, "%s is muted, but the job is not", n.When)
	if n.When == job.WhenRecovered {
		w.judgeRecovered(j, n)
	}
	for _, target := range n.To {
		w.must(!j.muted() || n.When == job.WhenRecovered, j, "%s is sent during a mute", n.When)
		i := slices.IndexFunc(j.def.Notify, func(rule job.Notify) bool { return rule.To[0] == target })
		w.must(i >= 0, j, "%s has no rule", target)
		rule := &j.def.Notify[i]
		w.must(j.isTrueFor(rule, n, w.now), j, "%s to %s is false, or not wanted", n.When, target)
		w.judgeEvery(j, rule, n)

		j.told[target] = append(j.told[target], n)
		if n.Incident != "" {
			j.incidents[[2]string{target, n.Incident}] = n.When
		}
		j.features[string(n.When)] = true
		for name, used := range map[string]bool{"every": n.Held > 0, "in_a_row": rule.InARow > 1 && n.Count > 1, "late_after": n.When == job.WhenLate && rule.LateAfter > 0} {
			if used {
				j.features[name] = true
			}
		}
	}
}

func (w *world) judgeRecovered(j *modelJob, n *run.Notice) {
	caughtUp := j.missedNow.Equal(w.now) && !j.success.IsZero()
	w.must(j.succeededNow.Equal(w.now) || caughtUp || !j.watched(), j, "recovered without a success")
	for _, target := range slices.Concat(n.To, n.Resolve) {
		before := len(j.incidents)
		for _, id := range n.Closes {
			delete(j.incidents, [2]string{target, id})
		}
		w.must(len(j.incidents) < before, j, "%s hears of the end of an incident that it does not know", target)
	}
	for i := range j.def.Notify {
		rule := &j.def.Notify[i]
		w.must(!wants(rule, job.WhenRecovered) || !slices.Contains(n.Resolve, rule.To[0]), j, "%s has asked for recovered", rule.To[0])
	}
}

// judgeEvery requires the distance between two notices. It does not apply to what follows a mute or an edit.
func (w *world) judgeEvery(j *modelJob, rule *job.Notify, n *run.Notice) {
	target := rule.To[0]
	addedWhileFailing := n.When == job.WhenFailing && j.edited.After(j.firstFailure)
	addedWhileSkipping := n.When == job.WhenSkipped && j.edited.After(j.firstSkip)
	followsChange := j.unmuted.Equal(w.now) || j.edited.Equal(w.now) || addedWhileFailing || addedWhileSkipping
	if followsChange || n.When == job.WhenRecovered || n.When == run.WhenPaused {
		return
	}
	for _, earlier := range j.counted[target] {
		sameRule := earlier.When == n.When && earlier.At.After(j.edited)
		w.must(!sameRule || w.now.Sub(earlier.At) >= rule.Every, j, "%s is sent to %s too soon", n.When, target)
	}
	j.counted[target] = append(j.counted[target], n)
}

// isTrueFor reports whether a notice is true, and a rule asks for it.
func (j *modelJob) isTrueFor(rule *job.Notify, n *run.Notice, now time.Time) bool {
	happened := slices.ContainsFunc(j.events, func(e event) bool { return e.when == n.When && e.run == n.Run })
	failures, r := len(j.failedDues), j.runs[n.Run]
	if r != nil && !r.hostFailed.IsZero() { // the notice does not wait for all hosts
		happened, failures = true, failures+1
	}
	if j.succeededNow.Equal(now) || j.lastFailure.Equal(now) { // several runs can end in one step
		failures = max(failures, n.Count)
	}
	switch {
	case n.When == run.WhenPaused:
		return !j.pausedByFailures.IsZero() && wants(rule, job.WhenFailed, job.WhenFailing)
	case n.AfterMute:
		return j.unmuted.Equal(now) && failures > 0 && (wants(rule, job.WhenFailed) || wants(rule, job.WhenFailing) && failures >= failuresInARow(rule))
	case !wants(rule, n.When):
		return false
	}
	switch n.When {
	case job.WhenFailed:
		return happened || j.lastFailure.Equal(now) || rule.Every > 0 && failures > 0
	case job.WhenSucceeded, job.WhenOutput:
		return happened
	case job.WhenFailing:
		return failures >= failuresInARow(rule)
	case job.WhenMissed:
		return j.missedNow.Equal(now)
	case job.WhenSkipped:
		return j.skips >= skipsInARow(rule) || j.lastSkip.Equal(now) && n.Count >= skipsInARow(rule)
	case job.WhenLate:
		return r != nil && r.trigger != run.TriggerBackfill && j.awaitsStart(n.Run) && now.Sub(r.due) >= lateAfter(rule)
	case job.WhenLong:
		since := j.runningSince(n.Run)
		return !since.IsZero() && now.Sub(since) >= j.def.ExpectedDuration
	case job.WhenNoSuccess:
		overdue := now.Sub(latest(j.success, j.deadlineFrom)) >= j.def.ExpectSuccessWithin
		hostOverdue := n.Host != "" && now.Sub(latest(n.Since, j.deadlineFrom)) >= j.def.ExpectSuccessWithin
		return (overdue || hostOverdue) && !j.pausedOnRequest()
	case job.WhenNotDone:
		return n.Until.Format("15:04") == j.def.DoneBy && j.unmet(n.Until) && !now.Before(j.lastDue(n.Until))
	case job.WhenRecovered:
	}
	return true
}

// awaitsStart reports whether a run, or its part on some host, has never started.
func (j *modelJob) awaitsStart(id run.ID) bool {
	hasParts := false
	for _, part := range j.runs {
		if part.parent == id && !part.everStarted {
			return true
		}
		hasParts = hasParts || part.parent == id
	}
	return !hasParts && !j.runs[id].everStarted
}

// runningSince returns when the oldest running attempt of a run has started, or zero.
func (j *modelJob) runningSince(id run.ID) (since time.Time) {
	for partID, part := range j.runs {
		runs := (partID == id || part.parent == id) && !part.running.IsZero()
		if runs && (since.IsZero() || part.running.Before(since)) {
			since = part.running
		}
	}
	return since
}

// judgeRest requires that the targets know all that they should, now that the shard has nothing left to do.
func (w *world) judgeRest(j *modelJob) {
	for i := range j.def.Notify {
		rule := &j.def.Notify[i]
		for _, e := range j.events {
			w.judgeEvent(j, rule, e)
		}
		if !j.muted() {
			w.judgeFailures(j, rule)
			w.judgeDeadlines(j, rule)
			w.judgeRuns(j, rule)
		}
	}
	j.events = nil
	resolved := !j.watched() || j.succeededNow.Equal(w.now) && !j.incomplete
	for id, when := range j.incidents {
		reopened := j.got(id[0], w.now, when) && j.watched()
		w.must(!resolved || reopened, j, "the incident %s of %s stays open", when, id[0])
	}
}

// got reports whether a target has had a notice of one of these kinds since a time.
func (j *modelJob) got(target string, since time.Time, kinds ...job.When) bool {
	return slices.ContainsFunc(j.told[target], func(n *run.Notice) bool { return slices.Contains(kinds, n.When) && !n.At.Before(since) })
}

func (j *modelJob) hasIncident(target string, kind job.When) bool {
	for id, when := range j.incidents {
		if id[0] == target && when == kind {
			return true
		}
	}
	return false
}

func (w *world) judgeEvent(j *modelJob, rule *job.Notify, e event) {
	target := rule.To[0]
	if !wants(rule, e.when) || slices.Contains(e.toldUpstream, target) {
		return
	}
	sent := slices.ContainsFunc(j.told[target], func(n *run.Notice) bool { return n.When == e.when && n.Run == e.run })
	heldBack := rule.Every > 0 && j.got(target, w.now.Add(-rule.Every), e.when)
	knows := e.once && (j.hasIncident(target, e.when) || j.got(target, j.success, e.when))
	w.must(sent || heldBack || knows, j, "%s did not get %s of %.4s", target, e.when, e.run)
}

// mustKnow requires that a rule's target has had a notice of a condition that has held since began.
func (w *world) mustKnow(j *modelJob, rule *job.Notify, began time.Time, kinds ...job.When) {
	if w.now.Before(began) {
		return
	}
	target := rule.To[0]
	// After an edit, the notice of an earlier failure or skip is enough while its incident is open.
	ofSeries := kinds[0] == job.WhenFailing || kinds[0] == job.WhenSkipped
	byEdit := ofSeries && !j.edited.Before(began) && j.hasIncident(target, kinds[0])
	// every may delay a notice. After that time, it only spares the targets that have such an incident open.
	stillOpen := slices.ContainsFunc(kinds, func(kind job.When) bool { return j.hasIncident(target, kind) })
	heldBack := j.got(target, began.Add(-rule.Every), kinds...) && (stillOpen || j.got(target, w.now.Add(-rule.Every), kinds...))
	w.must(j.got(target, began, kinds...) || heldBack || byEdit, j, "%s does not know of %s since %s", target, kinds[0], stamp(began))
}

func (w *world) judgeFailures(j *modelJob, rule *job.Notify) {
	all := []job.When{job.WhenFailing, job.WhenFailed, run.WhenPaused}
	failures := len(j.failedDues)
	// A success on some hosts does not resolve the failure of another.
	if j.incomplete && slices.ContainsFunc(all, func(kind job.When) bool { return j.hasIncident(rule.To[0], kind) }) {
		failures = 0
	}
	hasRule := func(since time.Time) bool { return !j.edited.After(since) || j.unmuted.After(j.edited) } // or else it is told next time
	switch {
	case j.pausedByFailures.After(j.success) && failures > 0 && wants(rule, all...):
		w.mustKnow(j, rule, j.firstFailure, all...)
	case failures == 0 || !hasRule(j.lastFailure):
	case wants(rule, job.WhenFailed), wants(rule, job.WhenFailing) && failures >= failuresInARow(rule):
		w.mustKnow(j, rule, j.firstFailure, all...)
	}
	if wants(rule, job.WhenSkipped) && j.skips >= skipsInARow(rule) && !j.skipsInterrupted && hasRule(j.lastSkip) {
		w.mustKnow(j, rule, j.firstSkip, job.WhenSkipped)
	}
}

func (w *world) judgeDeadlines(j *modelJob, rule *job.Notify) {
	if wants(rule, job.WhenNoSuccess) && !j.pausedOnRequest() {
		since := latest(j.success, j.deadlineFrom)
		if w.now.Sub(since) >= j.def.ExpectSuccessWithin {
			w.mustKnow(j, rule, since, job.WhenNoSuccess)
		}
	}
	if wants(rule, job.WhenNotDone) {
		if by := j.lastDoneBy(w.now); j.unmet(by) && by.After(j.limitsEdited) {
			w.mustKnow(j, rule, j.lastDue(by), job.WhenNotDone)
		}
	}
}

func (w *world) judgeRuns(j *modelJob, rule *job.Notify) {
	for id, r := range j.runs {
		if r.parent != "" || r.trigger == run.TriggerBackfill {
			continue
		}
		since := j.runningSince(id)
		if wants(rule, job.WhenLong) && since.After(j.limitsEdited) && !r.hostRetried && w.now.Sub(since) >= j.def.ExpectedDuration {
			w.mustKnow(j, rule, r.due, job.WhenLong)
		}
		excused := r.waitsForNeed || r.wasBlocked || r.trigger.Manual() || j.pausedOnRequest() || !j.pausedByFailures.IsZero()
		if wants(rule, job.WhenLate) && !excused && j.awaitsStart(id) && w.now.Sub(r.planned) >= lateAfter(rule) {
			w.mustKnow(j, rule, r.due, job.WhenLate)
		}
	}
}
