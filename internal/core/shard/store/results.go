package store

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// DeclaresLinks reports whether the definition of j has needs or outputs.
func (j *Job) DeclaresLinks() bool {
	return j.Def != nil && (j.Def.Waits() || len(j.Def.Outputs) > 0)
}

// OpenLinks gives j its Links if it has none, with the results that its state still has.
func (s *Store) OpenLinks(j *Job, now time.Time) {
	if j.State.Links == nil {
		j.State.Links = &jobstate.Links{}
		j.seedResults(now)
		s.Write(j)
	}
}

// Track records that the result of a due time is pending, if d is the run that decides it.
func (j *Job) Track(d *jobstate.Deferred, now time.Time) {
	l, entry := j.State.Links, needs.Entry{Due: d.Due.UTC(), Result: run.ResultPending, Run: d.ID, At: now.UTC()}
	begun := needs.Standing{Role: j.RoleOf(d.Trigger, d.Backfill, d.Override), Result: run.ResultPending}
	if !begun.Overrules(needs.Standing{}) {
		return
	}
	b := j.State.FindBackfill(d.Backfill)
	chained := b != nil && b.Progress.Chain != nil
	switch adopted := l.Pending(d.ID, d.Due); {
	case chained:
		entry.Chain = b.Progress.Chain.ID
	case adopted != nil && adopted.Chain != "": // its former chain still waits for it
		entry.Chain = adopted.Chain
	case j.Def.DependsOnPast:
		entry.Chain = d.Backfill
	}
	if chained && !b.Repairs() { // a repair keeps the due times of an earlier schedule, which it may run too
		l.Results = l.Results.Replace(entry, j.DueTimes(), j.State.Through)
		return
	}
	j.putResult(entry)
}

// Counts reports whether the runs of b, which may be nil, give the results of their due times.
func (j *Job) Counts(b *jobstate.Backfill) bool {
	return b == nil || b.Progress.Chain != nil || j.Def == nil || j.Def.Params.AreDefaults(b.Progress.Params)
}

// HasOtherParams reports whether a run repeats a due time with other parameters, and so does something else than that.
func (j *Job) HasOtherParams(backfill string, o *jobstate.Override) bool {
	return o.HasOtherParams() || !j.Counts(j.State.FindBackfill(backfill))
}

// RoleOf returns what a run means for the result of its due time.
func (j *Job) RoleOf(trigger run.Trigger, backfill string, o *jobstate.Override) needs.Role {
	origin := needs.Origin{Trigger: trigger, OtherParams: j.HasOtherParams(backfill, o), DependsOnPast: j.Def != nil && j.Def.DependsOnPast}
	if b := j.State.FindBackfill(backfill); b != nil {
		origin.Backfill = &b.Progress
	}
	return origin.Role()
}

func (j *Job) putResult(e needs.Entry) {
	j.State.Links.Results = j.State.Links.Results.Put(e, j.DueTimes(), j.State.Through)
}

// seedResults records what the state of j still says about its due times. A due time that it lacks
// remains unknown. Runs of an earlier schedule are left out: a later due time of that schedule may
// have been skipped, and their result would be taken for its.
func (j *Job) seedResults(now time.Time) {
	var entries []needs.Entry
	add := func(id run.ID, due time.Time, state run.State, at time.Time) {
		if due.After(j.State.Rescheduled) && (id == run.NewID(j.Name, due, "") || state == run.StateSucceeded && j.Schedules(due)) {
			entries = append(entries, j.entryFor(&run.Event{Run: id, Due: due, At: at}, state))
		}
	}
	for _, d := range j.State.Deferred {
		add(d.ID, d.Due, run.StateWaiting, now)
	}
	for i := range j.State.Active {
		if a := &j.State.Active[i]; !a.Orphaned {
			add(a.ID, a.Due, run.StateWaiting, now)
		}
	}
	for _, r := range j.State.Recent {
		if !r.OtherParams && !r.Orphaned {
			add(r.ID, r.Due, r.State, r.EndedAt)
		}
	}
	slices.SortStableFunc(entries, func(a, b needs.Entry) int { return a.Due.Compare(b.Due) })
	for _, e := range entries {
		if old := j.State.Links.Results.Find(e.Due); old == nil || !old.Succeeded() {
			j.putResult(e)
		}
	}
}

// entryFor returns the entry for a run in a state, with what ev says about it.
func (j *Job) entryFor(ev *run.Event, state run.State) needs.Entry {
	e := needs.Entry{Due: ev.Due.UTC(), Through: ev.Through.UTC(), Result: run.ResultPending, Run: ev.Run, At: ev.At.UTC()}
	if ev.Outcome != nil {
		e.Outputs = j.DeclaredOutputs(ev.Outcome.Outputs)
	}
	switch state {
	case run.StateSucceeded:
		e.Result = run.ResultSucceeded
	case run.StateDead, run.StateFailed, run.StateTimedOut, run.StateLost:
		told := notice.Job{Job: health.Job{Def: j.Def, State: j.State}}.TargetsOfNextFailure(ev.Trigger, ev.At)
		e.Result, e.Failure = run.ResultFailed, &run.Failure{Job: j.Name, Run: ev.Run, Due: e.Due, At: e.At, Notified: len(told) > 0, Told: told}
	case run.StateSkipped, run.StateCancelled:
		if e.Result, e.Reason = run.ResultSkipped, run.BareReason(ev.Reason); jobstate.Excluded(ev.Reason) {
			e.Result, e.Reason = run.ResultNotDue, ""
		}
		e.Missed = ev.MissedBy != ""
		if ev.Need != nil {
			e.Cause, e.Failure = cmp.Or(ev.Need.Cause, ev.Need.Reason), PassedOn(ev.Need.Failure, j.Name)
		}
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting:
	}
	return e
}

// DeclaredOutputs returns those of a run's outputs that its job declares. A deleted job keeps
// all of them, because it may be created again.
func (j *Job) DeclaredOutputs(all map[string]string) (outputs map[string]string) {
	for name, value := range all {
		if j.Def == nil || slices.Contains(j.Def.Outputs, name) {
			if outputs == nil {
				outputs = map[string]string{}
			}
			outputs[name] = value
		}
	}
	return outputs
}

// linkedJob returns the job of ev if it has links that ev may concern, or nil.
func (s *Store) linkedJob(ev *run.Event) *Job {
	j := s.jobs[ev.Job]
	if j == nil || j.State == nil || j.State.Links == nil || s.IsAside(j.Name) || ev.Parent != "" {
		return nil
	}
	return j
}

// UpdateResults updates the results of a job with links if ev ends a run or a due time.
func (s *Store) UpdateResults(ev *run.Event, now time.Time) {
	j := s.linkedJob(ev)
	if j == nil {
		return
	}
	s.Write(j)
	if a := j.State.Find(ev.Run); a != nil && a.Orphaned { // its result and its outputs are not those of this job
		return
	}
	j.recordLost(ev)
	state, ended := ev.Final()
	if ev.Type == run.EventSkipped || ev.Type == run.EventMarked {
		state, ended = ev.State, true
	}
	if !ended {
		return
	}
	l, entry := j.State.Links, j.entryFor(ev, state)
	entry.At = now.UTC()
	switch pending := l.Pending(ev.Run, ev.Due); {
	case pending != nil && ev.Reason == run.ReasonEdited && !ev.Trigger.Manual() && !j.WasDue(ev.Due):
		l.Results = slices.DeleteFunc(l.Results, func(e needs.Entry) bool { return e.Run == ev.Run })
	case pending != nil:
		entry.Chain = pending.Chain
		entry.Rescheduled = pending.Rescheduled && entry.Result == run.ResultSkipped
		*pending = entry
	case ev.Type == run.EventSkipped && ev.Run == "" && ev.Count == 0: // the schedule of the period is not known
		j.putResult(needs.Entry{Due: entry.Due, Result: run.ResultUnknown, At: entry.At})
	case ev.Type == run.EventSkipped && ev.Trigger == "":
		j.putResult(entry) // due times that never became a run
	default:
		role := needs.Origin{Trigger: ev.Trigger, OtherParams: ev.OtherParams}.Role()
		l.Repair(entry, role, j.DueTimes(), j.State.Through, j.State.InBackfill)
	}
}

// PassedOn returns a failure as the dependants of a job that it holds up see it.
func PassedOn(f *run.Failure, by string) *run.Failure {
	if f == nil || jobstate.NearestNeed(f) == by {
		return f
	}
	further := *f
	further.Via = slices.Concat([]string{by}, f.Via)
	return &further
}
