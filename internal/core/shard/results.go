package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// track records that the result of a due time is pending, if d is the run that decides it.
func (j *shardJob) track(d *jobstate.Deferred, now time.Time) {
	l, entry := j.st.Links, needs.Entry{Due: d.Due.UTC(), Result: run.ResultPending, Run: d.ID, At: now.UTC()}
	begun := needs.Standing{Role: j.roleOf(d.Trigger, d.Backfill, d.Override), Result: run.ResultPending}
	if !begun.Overrules(needs.Standing{}) {
		return
	}
	b := j.st.FindBackfill(d.Backfill)
	chained := b != nil && b.Progress.Chain != nil
	switch adopted := l.Pending(d.ID, d.Due); {
	case chained:
		entry.Chain = b.Progress.Chain.ID
	case adopted != nil && adopted.Chain != "": // its former chain still waits for it
		entry.Chain = adopted.Chain
	case j.def.DependsOnPast:
		entry.Chain = d.Backfill
	}
	if chained && !b.Repairs() { // a repair keeps the due times of an earlier schedule, which it may run too
		l.Results = l.Results.Replace(entry, j.dueTimes(), j.st.Through)
		return
	}
	j.putResult(entry)
}

// counts reports whether the runs of b, which may be nil, give the results of their due times.
func (j *shardJob) counts(b *jobstate.Backfill) bool {
	return b == nil || b.Progress.Chain != nil || j.def == nil || j.def.Params.AreDefaults(b.Progress.Params)
}

// hasOtherParams reports whether a run repeats a due time with other parameters, and so does something else than that.
func (j *shardJob) hasOtherParams(backfill string, o *jobstate.Override) bool {
	return o.HasOtherParams() || !j.counts(j.st.FindBackfill(backfill))
}

// roleOf returns what a run means for the result of its due time.
func (j *shardJob) roleOf(trigger run.Trigger, backfill string, o *jobstate.Override) needs.Role {
	origin := needs.Origin{Trigger: trigger, OtherParams: j.hasOtherParams(backfill, o), DependsOnPast: j.def != nil && j.def.DependsOnPast}
	if b := j.st.FindBackfill(backfill); b != nil {
		origin.Backfill = &b.Progress
	}
	return origin.Role()
}

func (j *shardJob) putResult(e needs.Entry) {
	j.st.Links.Results = j.st.Links.Results.Put(e, j.dueTimes(), j.st.Through)
}

// noteRescheduled records that the schedule of j has replaced old at an instant, if they differ.
func (s *Shard) noteRescheduled(j *shardJob, old *schedule.Schedule, at time.Time) {
	if l := j.st.Links; l != nil && old != nil && job.TimingOf(old) != job.TimingOf(j.sched) {
		l.Results = l.Results.Reschedule(needs.DueTimes{Schedule: old, Except: j.except}, s.cfg.Limits.Results)
	}
	if len(j.st.Recent)+len(j.st.Active)+len(j.st.Deferred) > 0 && job.TimingOf(old) != job.TimingOf(j.sched) {
		j.st.Rescheduled = at.UTC()
	}
}

// seedResults records what the state of j still says about its due times. A due time that it lacks
// remains unknown. Runs of an earlier schedule are left out: a later due time of that schedule may
// have been skipped, and their result would be taken for its.
func (j *shardJob) seedResults(now time.Time) {
	var entries []needs.Entry
	add := func(id run.ID, due time.Time, state run.State, at time.Time) {
		if due.After(j.st.Rescheduled) && (id == run.NewID(j.name, due, "") || state == run.StateSucceeded && j.schedules(due)) {
			entries = append(entries, j.entryFor(&run.Event{Run: id, Due: due, At: at}, state))
		}
	}
	for _, d := range j.st.Deferred {
		add(d.ID, d.Due, run.StateWaiting, now)
	}
	for i := range j.st.Active {
		add(j.st.Active[i].ID, j.st.Active[i].Due, run.StateWaiting, now)
	}
	for _, r := range j.st.Recent {
		if !r.OtherParams {
			add(r.ID, r.Due, r.State, r.EndedAt)
		}
	}
	slices.SortStableFunc(entries, func(a, b needs.Entry) int { return a.Due.Compare(b.Due) })
	for _, e := range entries {
		if old := j.st.Links.Results.Find(e.Due); old == nil || !old.Succeeded() {
			j.putResult(e)
		}
	}
}

// entryFor returns the entry for a run in a state, with what ev says about it.
func (j *shardJob) entryFor(ev *run.Event, state run.State) needs.Entry {
	e := needs.Entry{Due: ev.Due.UTC(), Through: ev.Through.UTC(), Result: run.ResultPending, Run: ev.Run, At: ev.At.UTC()}
	if ev.Outcome != nil {
		e.Outputs = j.declaredOutputs(ev.Outcome.Outputs)
	}
	switch state {
	case run.StateSucceeded:
		e.Result = run.ResultSucceeded
	case run.StateDead, run.StateFailed, run.StateTimedOut, run.StateLost:
		told := notice.Job{Job: health.Job{Def: j.def, State: j.st}}.TargetsOfNextFailure(ev.Trigger, ev.At)
		e.Result, e.Failure = run.ResultFailed, &run.Failure{Job: j.name, Run: ev.Run, Due: e.Due, At: e.At, Notified: len(told) > 0, Told: told}
	case run.StateSkipped, run.StateCancelled:
		if e.Result, e.Reason = run.ResultSkipped, run.BareReason(ev.Reason); jobstate.Excluded(ev.Reason) {
			e.Result, e.Reason = run.ResultNotDue, ""
		}
		e.Missed = ev.MissedBy != ""
		if ev.Need != nil {
			e.Cause, e.Failure = cmp.Or(ev.Need.Cause, ev.Need.Reason), passedOn(ev.Need.Failure, j.name)
		}
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting:
	}
	return e
}

// declaredOutputs returns those of a run's outputs that its job declares. A deleted job keeps
// all of them, because it may be created again.
func (j *shardJob) declaredOutputs(all map[string]string) (outputs map[string]string) {
	for name, value := range all {
		if j.def == nil || slices.Contains(j.def.Outputs, name) {
			if outputs == nil {
				outputs = map[string]string{}
			}
			outputs[name] = value
		}
	}
	return outputs
}

// record updates the results of a job with links if ev ends a run or a due time.
func (s *Shard) record(ev *run.Event, now time.Time) {
	j := s.jobs[ev.Job]
	if j == nil || j.st == nil || j.st.Links == nil || s.aside[j.name] != "" || ev.Parent != "" {
		return
	}
	s.write(j)
	j.recordLost(ev)
	state, ended := ev.Final()
	if ev.Type == run.EventSkipped || ev.Type == run.EventMarked {
		state, ended = ev.State, true
	}
	if !ended {
		return
	}
	l, entry := j.st.Links, j.entryFor(ev, state)
	entry.At = now.UTC()
	switch pending := l.Pending(ev.Run, ev.Due); {
	case pending != nil && ev.Reason == run.ReasonEdited && !ev.Trigger.Manual() && !j.schedules(ev.Due):
		l.Results = slices.DeleteFunc(l.Results, func(e needs.Entry) bool { return e.Run == ev.Run })
	case pending != nil:
		entry.Chain = pending.Chain
		*pending = entry
	case ev.Type == run.EventSkipped && ev.Run == "" && ev.Count == 0: // the schedule of the period is not known
		j.putResult(needs.Entry{Due: entry.Due, Result: run.ResultUnknown, At: entry.At})
	case ev.Type == run.EventSkipped && ev.Trigger == "":
		j.putResult(entry) // due times that never became a run
	default:
		role := needs.Origin{Trigger: ev.Trigger, OtherParams: ev.OtherParams}.Role()
		l.Repair(entry, role, j.dueTimes(), j.st.Through, j.st.InBackfill)
	}
}

// markSucceeded lets a run that has ended without success count as a success.
func (s *Shard) markSucceeded(j *shardJob, r run.Request, now time.Time) {
	unfinished := j.st.Find(r.Run) != nil || j.st.Links.FindWaiting(r.Run) != nil || j.st.Defers(r.Run)
	if r.Run == "" || r.Due.IsZero() || unfinished {
		s.refuseRequest(r, run.ReasonInvalidRequest, now)
		return
	}
	for _, name := range j.st.Roster.Expected() {
		j.st.ChangeHost(name, func(h *jobstate.Host) { h.Failed = false })
	}
	for i := range j.st.Recent {
		if j.st.Recent[i].ID == r.Run {
			j.st.Recent[i].State, j.st.Recent[i].Took, j.st.Recent[i].OtherParams = run.StateSucceeded, 0, false
		}
	}
	ev := run.Event{
		Type: run.EventMarked, Job: j.name, Run: r.Run, Cluster: j.def.Cluster, Due: r.Due.UTC(), State: run.StateSucceeded, AskedBy: r.By,
	}
	if outputs := j.declaredOutputs(r.Outputs); outputs != nil {
		ev.Outcome = &run.Outcome{State: run.StateSucceeded, ExitCode: run.NoExitCode, Outputs: outputs}
	}
	s.event(ev, now)
}
