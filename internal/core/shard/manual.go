package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// requestRun begins a requested run, with the environment and the parameters in the request.
func (s *Shard) requestRun(j *shardJob, r run.Request, now time.Time) {
	var d jobstate.Deferred
	d.ID, d.Due, d.Trigger = r.NewRun()
	if r.Chain == nil || s.chainRun(j, d, r.Chain, now) {
		s.admitOverride(j, d, &r, now)
	}
}

// repeat runs a due time again, with the environment and the parameters in the request. A requeue uses the
// current definition; a replay uses the one in the request for everything but the overlap
// policy, the needs, the hosts and the lock. The first event of the new run names the original, from which readers learn
// what is settled.
func (s *Shard) repeat(j *shardJob, r run.Request, now time.Time) {
	var d jobstate.Deferred
	d.ID, d.Due, d.Trigger = r.NewRun()
	before := len(s.out.Events)
	same := func(w *jobstate.Waiting) bool {
		return w.Due.Equal(d.Due) && w.Override.Timer() == r.TimerKey && !j.hasOtherParams(w.Backfill, w.Override)
	}
	switch {
	case r.Once && j.st.HasSeen(discardOf(r.Run)):
		s.skipRun(j, d, run.ReasonDiscarded, now)
	case r.Type == run.RequestRequeue && j.st.Links.FirstWaiting(same) != nil:
		s.skipRun(j, d, run.ReasonOverlap, now) // the due time has its next run already
	case r.Chain != nil && (j.st.Links == nil || j.st.Links.ChainedAt(d.Due) == nil) && !s.chainRun(j, d, r.Chain, now):
	case r.Type == run.RequestRequeue:
		s.admitOverride(j, d, &r, now)
	case !s.replayable(r):
		s.skipRun(j, d, run.ReasonInvalidRequest, now)
	default:
		then := r.Definition.WithDefaults()
		own := ownDefinition(rules(&then), then.Command)
		if then.Follows() == "" && j.def != nil && then.Timezone != j.zone() {
			own.Timezone = then.Timezone
		}
		d.Override = &jobstate.Override{Definition: own, Version: r.Definition.Version()}
		s.admitOverride(j, d, &r, now)
	}
	if first := s.firstEvent(d.ID, before); first != nil {
		first.Original, first.AskedBy = r.Run, r.By
	}
}

// replayable reports whether the request contains a usable definition of its
// job.
func (s *Shard) replayable(r run.Request) bool {
	if r.Definition == nil || r.Definition.Name != r.Job || r.Due.IsZero() {
		return false
	}
	then := r.Definition.WithDefaults()
	_, _, problems := s.compiler.Compile(&then)
	return len(problems) == 0 && (&jobstate.Override{Definition: &then}).Size() <= run.MaxDefinition
}

// admitOverride is like submit, for a run that can have its own environment, parameters or
// definition. The state of the job contains these until the run has ended, so
// their size is limited.
func (s *Shard) admitOverride(j *shardJob, d jobstate.Deferred, r *run.Request, now time.Time) {
	if len(job.CheckEnv(r.Env)) > 0 {
		s.skipRun(j, d, run.ReasonInvalidRequest, now)
		return
	}
	declared := j.rulesFor(&jobstate.Active{Override: d.Override}).Params
	params, err := declared.Resolve(r.Params)
	if err != nil {
		s.skipRun(j, d, invalidParams(err), now)
		return
	}
	if ignores := r.IgnoreNeeds && j.def.Waits(); len(r.Env)+len(params)+len(r.Hosts)+len(r.TimerKey) > 0 || ignores {
		d.Override = cmp.Or(d.Override, &jobstate.Override{})
		d.Override.Env, d.Override.Params, d.Override.NeedsMet, d.Override.Hosts = r.Env, params, ignores, sortedSet(r.Hosts)
		d.Override.TimerKey, d.Override.IgnoresNeeds = r.TimerKey, ignores
		d.Override.OtherParams = !declared.AreDefaults(params) && j.repeatsPlainBackfill(r)
	}
	before := len(s.out.Events)
	if d.Override != nil && !j.st.OverrideFits(d.Override) {
		s.skipRun(j, d, run.ReasonOwnFull, now)
	} else {
		s.submit(j, d, r.Known, now)
		s.admitArrivals(j, now)
	}
	if first := s.firstEvent(d.ID, before); first != nil {
		first.Params, first.TimerKey = params, r.TimerKey // also if the run waits or is skipped
	}
}

// repeatsPlainBackfill reports whether r repeats a run for a time of the schedule that has not given its result.
// The backfill of a chain gives results even with other parameters, and so does its requeue.
func (j *shardJob) repeatsPlainBackfill(r *run.Request) bool {
	if r.Type == run.RequestRun || r.Chain != nil || r.TimerKey != "" || !j.schedules(r.Due) {
		return false
	}
	if j.st.Links == nil {
		return true
	}
	result := j.st.Links.Results.Find(r.Due)
	return result == nil || result.Run != r.Run
}

// firstEvent returns the first event about a run among those of this Step from index from on, or nil.
func (s *Shard) firstEvent(id run.ID, from int) *run.Event {
	if i := slices.IndexFunc(s.out.Events[from:], func(e run.Event) bool { return e.Run == id }); i >= 0 {
		return &s.out.Events[from+i]
	}
	return nil
}

// discard records that a dead run will not run again. The job may have been
// deleted since.
func (s *Shard) discard(r run.Request, now time.Time) {
	if j := s.job(r.Job); j != nil && s.aside[r.Job] == "" {
		if j.st.HasSeen(r.ID) {
			return
		}
		j.st.MarkSeen(r.ID, now)
		j.st.MarkSeen(discardOf(r.Run), now)
		s.write(j)
	}
	if r.Run == "" {
		return
	}
	s.event(run.Event{
		Type: run.EventDiscarded, Job: r.Job, Run: r.Run, Due: r.Due.UTC(), State: run.StateDead, AskedBy: r.By,
	}, now)
}

// discardOf returns the ID under which a job's state remembers that a run was
// discarded. That stops a requeue whose sender had not read the event yet.
func discardOf(dead run.ID) string { return "discarded-" + string(dead) }
