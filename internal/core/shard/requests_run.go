package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// requestRun begins a requested run, with the environment and the parameters in the request.
func (rq *requests) requestRun(j *store.Job, r run.Request, now time.Time) {
	var d jobstate.Deferred
	d.ID, d.Due, d.Trigger = r.NewRun()
	if r.Chain == nil || rq.backfills.ChainRun(j, d, r.Chain, now) {
		rq.admitOverride(j, d, &r, now)
	}
}

// repeat runs a due time again, with the environment and the parameters in the request. A requeue uses the
// current definition; a replay uses the one in the request for everything but the overlap
// policy, the needs, the hosts and the lock. The first event of the new run names the original, from which readers learn
// what is settled.
func (rq *requests) repeat(j *store.Job, r run.Request, now time.Time) {
	var d jobstate.Deferred
	d.ID, d.Due, d.Trigger = r.NewRun()
	before := len(rq.store.Out.Events)
	same := func(w *jobstate.Waiting) bool {
		return w.Due.Equal(d.Due) && w.Override.Timer() == r.TimerKey && !j.HasOtherParams(w.Backfill, w.Override)
	}
	switch {
	case r.Once && j.State.HasSeen(runs.DiscardOf(r.Run)):
		rq.runs.SkipRun(j, d, run.ReasonDiscarded, now)
	case r.Type == run.RequestRequeue && j.State.Links.FirstWaiting(same) != nil:
		rq.runs.SkipRun(j, d, run.ReasonOverlap, now) // the due time has its next run already
	case r.Chain != nil && (j.State.Links == nil || j.State.Links.ChainedAt(d.Due) == nil) && !rq.backfills.ChainRun(j, d, r.Chain, now):
	case r.Type == run.RequestRequeue:
		rq.admitOverride(j, d, &r, now)
	case !rq.replayable(r):
		rq.runs.SkipRun(j, d, run.ReasonInvalidRequest, now)
	default:
		then := r.Definition.WithDefaults()
		own := store.OwnDefinition(store.Rules(&then), then.Command)
		if then.Follows() == "" && j.Def != nil && then.Timezone != j.Zone() {
			own.Timezone = then.Timezone
		}
		d.Override = &jobstate.Override{Definition: own, Version: r.Definition.Version()}
		rq.admitOverride(j, d, &r, now)
	}
	if first := rq.store.FirstEvent(d.ID, before); first != nil {
		first.Original, first.AskedBy = r.Run, r.By
	}
}

// replayable reports whether the request contains a usable definition of its
// job.
func (rq *requests) replayable(r run.Request) bool {
	if r.Definition == nil || r.Definition.Name != r.Job || r.Due.IsZero() {
		return false
	}
	then := r.Definition.WithDefaults()
	_, _, problems := rq.store.Compiler.Compile(&then)
	return len(problems) == 0 && (&jobstate.Override{Definition: &then}).Size() <= run.MaxDefinition
}

// admitOverride is like submit, for a run that can have its own environment, parameters or
// definition. The state of the job contains these until the run has ended, so
// their size is limited.
func (rq *requests) admitOverride(j *store.Job, d jobstate.Deferred, r *run.Request, now time.Time) {
	if len(job.CheckEnv(r.Env)) > 0 {
		rq.runs.SkipRun(j, d, run.ReasonInvalidRequest, now)
		return
	}
	declared := j.RulesFor(&jobstate.Active{Override: d.Override}).Params
	params, err := declared.Resolve(r.Params)
	if err != nil {
		rq.runs.SkipRun(j, d, runs.InvalidParams(err), now)
		return
	}
	if ignores := r.IgnoreNeeds && j.Def.Waits(); len(r.Env)+len(params)+len(r.Hosts)+len(r.TimerKey) > 0 || ignores {
		d.Override = cmp.Or(d.Override, &jobstate.Override{})
		d.Override.Env, d.Override.Params, d.Override.NeedsMet, d.Override.Hosts = r.Env, params, ignores, runs.SortedSet(r.Hosts)
		d.Override.TimerKey, d.Override.IgnoresNeeds = r.TimerKey, ignores
		d.Override.OtherParams = !declared.AreDefaults(params) && repeatsPlainBackfill(j, r)
	}
	before := len(rq.store.Out.Events)
	if d.Override != nil && !j.State.OverrideFits(d.Override) {
		rq.runs.SkipRun(j, d, run.ReasonOwnFull, now)
	} else {
		rq.runs.Submit(j, d, r.Known, now)
		rq.runs.AdmitArrivals(j, now)
	}
	if first := rq.store.FirstEvent(d.ID, before); first != nil {
		first.Params, first.TimerKey = params, r.TimerKey // also if the run waits or is skipped
	}
}

// repeatsPlainBackfill reports whether r repeats a run for a time of the schedule that has not given its result.
// The backfill of a chain gives results even with other parameters, and so does its requeue.
func repeatsPlainBackfill(j *store.Job, r *run.Request) bool {
	if r.Type == run.RequestRun || r.Chain != nil || r.TimerKey != "" || !j.WasDue(r.Due) {
		return false
	}
	if j.State.Links == nil {
		return true
	}
	result := j.State.Links.Results.Find(r.Due)
	return result == nil || result.Run != r.Run
}
