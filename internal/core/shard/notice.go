package shard

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A Step also decides the notices about its decisions. One transaction contains
// the notice and the state that remembers it. So each cause has exactly one
// notice, even if the shard changes its owner.

// notifyEnded writes the notices about a run that ended dead or skipped.
func (s *Shard) notifyEnded(j *shardJob, a *jobstate.Active, ev *run.Event, now time.Time) {
	if a.Trigger == run.TriggerBackfill || a.IsChild() {
		return
	}
	j.st.Watch.NoteSkipped(ev)
	if !j.watched() || j.st.Watch == nil {
		return
	}
	switch ev.State {
	case run.StateDead:
		if a.FanOut == nil || !a.FanOut.Notified {
			s.notifyDead(j, a, ev, j.st.Watch.Failures, now)
		}
	case run.StateSkipped:
		s.notifySkipped(j, ev, now)
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateFailed, run.StateTimedOut,
		run.StateCancelled, run.StateLost, run.StateSucceeded:
	}
}

// notifyDead writes the notices about a run that is the last of so many failures in a row.
func (s *Shard) notifyDead(j *shardJob, a *jobstate.Active, ev *run.Event, failures int, now time.Time) {
	n := noticeOf(a, ev)
	n.Count, n.HoldsUp = failures, j.heldUpByFailure()
	s.notify(j, job.WhenFailed, string(a.ID), n, now)
	newHost := a.FanOut != nil && a.FanOut.NewFailure
	s.notifyIf(j, job.WhenFailing, string(a.ID), n, now, func(rule int) bool {
		return j.st.Watch.SendsFailing(j.def.Notify, rule, failures, newHost)
	})
	s.notifyUntold(j, job.WhenFailing, string(a.ID), n, now)
}

// notifyUntold writes a notice of a lasting condition to the targets that an edit has added since it began.
func (s *Shard) notifyUntold(j *shardJob, when job.When, key string, n run.Notice, now time.Time) {
	n.When, n.To = when, j.st.Watch.Untold(j.def.Notify, when)
	if len(n.To) > 0 && !j.st.Holds.Muted() {
		s.raise(j, when, n, key+" to "+n.To[0], now)
	}
}

// targetsOfNextFailure returns the targets of the next failure of a run of j.
func (j *shardJob) targetsOfNextFailure(trigger run.Trigger) []string {
	if !j.watched() || trigger == run.TriggerBackfill {
		return nil
	}
	failures := 1
	if j.st.Watch != nil {
		failures += j.st.Watch.Failures
	}
	targets := j.targetsOfFailure(failures)
	return targets[:min(len(targets), jobstate.MaxTold)]
}

// toldOfFailure is like targetsOfNextFailure, but returns none for a muted job. Its dependants then send their own notices.
func (j *shardJob) toldOfFailure(trigger run.Trigger) []string {
	if j.st.Holds.Muted() {
		return nil
	}
	return j.targetsOfNextFailure(trigger)
}

// targetsOfFailure returns the targets that want to know of that many failures in a row.
func (j *shardJob) targetsOfFailure(failures int) (targets []string) {
	for i := range j.def.Notify {
		rule := &j.def.Notify[i]
		failing := slices.Contains(rule.When, job.WhenFailing) && failures >= rule.FailuresInARow()
		if failing || slices.Contains(rule.When, job.WhenFailed) {
			targets = jobstate.Union(targets, rule.To)
		}
	}
	return targets
}

// notifyPassedOver writes the notices about due times that did not become a run.
func (s *Shard) notifyPassedOver(j *shardJob, ev *run.Event, now time.Time) {
	j.st.Watch.NoteSkipped(ev)
	if j.watched() && j.st.Watch != nil {
		s.notifySkipped(j, ev, now)
	}
}

func (s *Shard) notifySkipped(j *shardJob, ev *run.Event, now time.Time) {
	when := jobstate.OccasionOfSkip(ev.Reason)
	if bare := run.BareReason(ev.Reason); bare == run.ReasonUpstreamSkipped || bare == run.ReasonNeedsFull {
		// One pause or outage upstream loses many due times. The first one tells.
		if when = job.WhenMissed; !run.LostToNeeds(ev.Reason, ev.Need) || j.st.Watch.FindIncident(when) != nil {
			return
		}
	}
	if when == "" || ev.Trigger.Manual() {
		return
	}
	n := run.Notice{Run: ev.Run, Due: ev.Due, Trigger: ev.Trigger, State: ev.State, Reason: ev.Reason, Count: max(ev.Count, 1)}
	if ev.Need != nil {
		n.Failure = ev.Need.Failure
	}
	if when == job.WhenMissed {
		s.notifyMissed(j, n, now)
		return
	}
	w := j.st.Watch
	before := w.Skips - n.Count
	n.Count, n.Since = w.Skips, w.SkipsFrom
	s.notifyIf(j, when, keyOf(w.SkipsFrom)+" "+strconv.Itoa(w.Skips), n, now, func(rule int) bool {
		most := cmp.Or(j.def.Notify[rule].InARow, job.DefaultInARow)
		return w.Skips >= most && (before < most || w.Owes(rule, when))
	})
	s.notifyUntold(j, when, keyOf(w.SkipsFrom), n, now)
}

func keyOf(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }

// recoverByBackfill ends the failures of j if a, which has just succeeded, is a backfill that makes up for one. A dry
// run with other parameters does not. A new owner replays without the job's defaults, so the state is written.
func (s *Shard) recoverByBackfill(j *shardJob, a *jobstate.Active, endedAt time.Time) {
	if !a.IsChild() && j.makesUpForDueTime(a) && j.st.FailsBy(a.Due) {
		j.st.Watch.NoteSuccess(a.Due, endedAt.UTC())
		s.write(j)
	}
}

// notifySucceeded writes the notices about a success, and about the incidents that it ends.
func (s *Shard) notifySucceeded(j *shardJob, a *jobstate.Active, was *jobstate.Watch, ev *run.Event, now time.Time) {
	if was == nil || !j.watched() || a.IsChild() {
		return
	}
	n := noticeOf(a, ev)
	n.State = run.StateSucceeded
	if a.Trigger != run.TriggerBackfill {
		s.notify(j, job.WhenSucceeded, string(a.ID), n, now)
	} else if len(j.st.Watch.Open) > 0 {
		return // it has not made up for the failure
	}
	s.notifyRecovered(j, was, n, string(a.ID), now)
}

// notifyOutput writes the notice about an attempt that has printed something.
func (s *Shard) notifyOutput(j *shardJob, a *jobstate.Active, outcome *run.Outcome, now time.Time) {
	if outcome.OutputBytes == 0 || !j.watched() || j.st.Watch == nil || a.Trigger == run.TriggerBackfill {
		return
	}
	n := noticeOf(a, &run.Event{State: outcome.State, Outcome: outcome})
	n.Host = a.Host
	s.notify(j, job.WhenOutput, a.Key().String(), n, now)
}

// notifyRecovered writes the notice that ends the open incidents of was. n describes the success.
func (s *Shard) notifyRecovered(j *shardJob, was *jobstate.Watch, n run.Notice, key string, now time.Time) {
	if len(was.Open) == 0 {
		return
	}
	n.Count, n.When = was.Failures, job.WhenRecovered
	var told []string
	for i := range was.Open {
		o := &was.Open[i]
		n.Closes = append(n.Closes, o.ID)
		told = jobstate.Union(told, o.To)
		if n.Since.IsZero() || o.Since.Before(n.Since) {
			n.Since = o.Since
		}
	}
	var wanted []string
	for i := range j.def.Notify {
		if slices.Contains(j.def.Notify[i].When, job.WhenRecovered) {
			wanted = jobstate.Union(wanted, j.def.Notify[i].To)
		}
	}
	for _, target := range told {
		if slices.Contains(wanted, target) {
			n.To = append(n.To, target)
		} else {
			n.Resolve = append(n.Resolve, target)
		}
	}
	if len(told) == 0 { // the job was muted since the incidents began
		n.Muted = wanted
	}
	s.send(j, n, key, now)
}

// closeIncidents closes the open incidents of a job that will not be watched any
// more. No success could close them.
func (s *Shard) closeIncidents(j *shardJob, now time.Time) {
	if j.st.Watch == nil || len(j.st.Watch.Open) == 0 || j.def == nil {
		return
	}
	n := run.Notice{When: job.WhenRecovered}
	for i := range j.st.Watch.Open {
		o := &j.st.Watch.Open[i]
		n.Closes, n.Resolve = append(n.Closes, o.ID), jobstate.Union(n.Resolve, o.To)
	}
	s.send(j, n, "unwatched "+n.Closes[0], now)
}

// noticeOf returns a notice about a, whose end is ev.
func noticeOf(a *jobstate.Active, ev *run.Event) run.Notice {
	return run.Notice{
		Run: a.ID, Due: a.Due.UTC(), Trigger: a.Trigger, Attempt: a.Attempt, TimerKey: a.Override.Timer(),
		State: ev.State, Reason: ev.Reason, Outcome: ev.Outcome,
	}
}

// notify writes a notice to the targets that the job's notify selects for the
// occasion. The key distinguishes causes of the same occasion.
func (s *Shard) notify(j *shardJob, when job.When, key string, n run.Notice, now time.Time) {
	s.notifyIf(j, when, key, n, now, func(int) bool { return true })
}

// notifyIf is like tell, for the rules that fit, by their index.
func (s *Shard) notifyIf(j *shardJob, when job.When, key string, n run.Notice, now time.Time, fits func(rule int) bool) {
	for i := range j.def.Notify {
		rule := &j.def.Notify[i]
		if !slices.Contains(rule.When, when) || !fits(i) {
			continue
		}
		if held, ok := j.st.Watch.HoldBack(i, when, rule.Every, now); ok {
			n.To, n.Held = jobstate.Union(n.To, rule.To), max(n.Held, held)
		}
		s.write(j)
	}
	if n.Failure != nil && when != job.WhenNotDone { // one notice for the cause is enough
		n.To = slices.DeleteFunc(n.To, func(target string) bool { return slices.Contains(n.Failure.Told, target) })
	}
	n.When = when
	s.raise(j, when, n, key, now)
}

// raise writes a notice if it has targets, as part of the incident of that kind. The incident of a
// muted job is opened too, but without targets, so that they hear nothing of its end.
func (s *Shard) raise(j *shardJob, kind job.When, n run.Notice, key string, now time.Time) {
	if len(n.To) == 0 {
		return
	}
	if j.st.Holds.Muted() {
		n.To, n.Muted = nil, n.To
	}
	if kind.Lasts() {
		n.Incident = j.st.Watch.OpenIncident(j.st.Job, kind, n.To, now)
	}
	s.send(j, n, key, now)
}

func (s *Shard) send(j *shardJob, n run.Notice, key string, now time.Time) {
	n.Type, n.Job, n.Cluster, n.At, n.By = run.NoticeTold, j.st.Job, j.def.Cluster, now.UTC(), s.cfg.By
	n.ID = run.NoticeID(n.Job, string(n.When), key)
	s.out.Notices = append(s.out.Notices, n)
	s.write(j)
}
