package runs

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// MaxBurst is the maximum number of runs of a job that a Step enqueues.
const MaxBurst = 500

// WaitingRoom returns how many more due times of j may begin to wait. Further ones stay undecided
// until there is room. Blocked runs do not count, because they give way.
func (rs *Runs) WaitingRoom(j *store.Job) int {
	if !AwaitsNeeds(j, nil) {
		return rs.queueRoom(j)
	}
	l := j.State.Links
	waiting := l.CountWaiting(func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() && !l.GivesWay(w) })
	room := rs.store.Config.Limits.Waiting - waiting
	if admission.KeepsAllDueTimes(j.Def) && j.Def.AtOnce() > 0 { // each of them needs a place in the queue once its needs are met
		const keptFree = 1 // by admission, so that the next due time can ask its needs
		return min(room, rs.queueRoom(j)-keptFree-waiting)
	}
	return room
}

// awaitNewNeeds lets a, which was ready before its job got a need, wait for that.
func (rs *Runs) awaitNewNeeds(j *store.Job, a *jobstate.Active, now time.Time) {
	d := jobstate.Deferred{ID: a.ID, Due: a.Due, Trigger: a.Trigger, Backfill: a.Backfill, Override: withoutKeptDefinition(a), Late: a.Late}
	if b := j.State.FindBackfill(a.Backfill); b != nil {
		b.Progress.Begun--
	}
	rs.Settled(a)
	j.State.Remove(a.ID)
	rs.Submit(j, d, nil, now)
}

// AwaitsNeeds reports whether a run of j with these settings has yet to wait for the job's needs.
func AwaitsNeeds(j *store.Job, o *jobstate.Override) bool {
	return j.Def != nil && j.Def.Waits() && !o.MetNeeds()
}

// await lets d wait for its needs. At the limit a request is refused. A due time takes the place of
// the oldest blocked run, so that runs that are stuck never keep it from running.
func (rs *Runs) await(j *store.Job, d jobstate.Deferred, known []run.Known, now time.Time) {
	l := j.State.Links
	counts := func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() }
	if d.Backfill == "" && l.CountWaiting(counts) >= rs.store.Config.Limits.Waiting {
		if d.Trigger.Manual() {
			rs.SkipRun(j, d, run.ReasonNeedsFull, now)
			return
		}
		oldest := cmp.Or(l.FirstWaiting(func(w *jobstate.Waiting) bool { return counts(w) && l.GivesWay(w) }), l.FirstWaiting(counts))
		rs.SkipWaiting(j, oldest.ID, cmp.Or(oldest.Skip, run.ReasonNeedsFull), oldest.FailedNeed(), now)
	}
	at := l.CountWaiting(func(w *jobstate.Waiting) bool { return !w.Due.After(d.Due) })
	l.Waiting = slices.Insert(l.Waiting, at, jobstate.Waiting{
		ID: d.ID, Due: d.Due.UTC(), Trigger: d.Trigger, Backfill: d.Backfill, Override: d.Override, Late: d.Late,
		Since: now.UTC(), Until: l.Until(now, NeedsTimeout(j)),
	})
	w := &l.Waiting[at]
	ReviseNeeds(j, w, d.Override.MetBefore())
	TakeKnown(j, w, known)
	rs.store.Event(EventOnWaiting(j, w, nil), now)
	rs.Query(j, w, now)
}

// NeedsTimeout returns how long a run of j waits for its needs.
func NeedsTimeout(j *store.Job) time.Duration {
	return cmp.Or(j.Def.NeedsTimeout, job.DefaultNeedsTimeout)
}

// isDueTime reports whether w is the run of a due time, and not a requested run or the repetition of one.
func isDueTime(j *store.Job, w *jobstate.Waiting) bool {
	if w.Trigger == run.TriggerManual {
		return false
	}
	return !w.Trigger.Manual() || j.WasDue(w.Due)
}

// ReviseNeeds lets w wait for the needs that j has now. Those that it had before stay met if they are. A
// requested run has no previous due time.
func ReviseNeeds(j *store.Job, w *jobstate.Waiting, before []job.Need) {
	var unmet []jobstate.Unmet
	for _, need := range j.State.Links.Needs {
		switch i := w.IndexOfUnmet(need.Job); {
		case need.Job == j.Name && !isDueTime(j, w):
		case !slices.Contains(before, need):
			unmet, w.Met = append(unmet, jobstate.Unmet{Job: need.Job}), time.Time{}
		case i >= 0:
			old := &w.Unmet[i]
			unmet = append(unmet, jobstate.Unmet{Job: need.Job, Known: old.Known, KnownResult: old.KnownResult, Chain: old.Chain})
		}
	}
	w.Unmet, w.Failure = unmet, nil
	PassOnBlockage(j, w)
}

// PassOnBlockage lets the dependants of j see what holds w up.
func PassOnBlockage(j *store.Job, w *jobstate.Waiting) {
	if e := j.State.Links.Pending(w.ID, w.Due); e != nil {
		e.Blockage, e.Failure = w.Blockage(), store.PassedOn(w.Failure, j.Name)
	}
}

// EventOnWaiting returns the event that says that w waits, with the news about one need, if any.
func EventOnWaiting(j *store.Job, w *jobstate.Waiting, news *run.NeedStatus) run.Event {
	ev := run.Event{
		Type: run.EventDeferred, Job: j.Name, Run: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill,
		Reason: run.ReasonNeeds, Until: w.Until, Need: news, OtherParams: j.HasOtherParams(w.Backfill, w.Override),
	}
	if j.Def != nil {
		ev.Cluster = j.Def.Cluster
	}
	return ev
}

// SkipFailed skips w, which a failure holds up.
func (rs *Runs) SkipFailed(j *store.Job, w *jobstate.Waiting, now time.Time) {
	rs.SkipWaiting(j, w.ID, run.Detailed(run.ReasonUpstreamFailed, jobstate.NearestNeed(w.Failure)), w.FailedNeed(), now)
}

// SkipConfirmed is like SkipWaiting, but waits until it is known whether the due time counts. Otherwise
// a holiday would be recorded as lost, also by a backfill, and the dependants of j would be skipped for it.
func (rs *Runs) SkipConfirmed(j *store.Job, w *jobstate.Waiting, reason string, status *run.NeedStatus, now time.Time) {
	l := j.State.Links
	mayNotCount := l.Unconfirmed(w) || w.Backfill != "" && l.AwaitsFollowed(w)
	if !mayNotCount {
		rs.SkipWaiting(j, w.ID, reason, status, now)
	} else if w.Skip == "" {
		w.Skip, w.SkipNeed = reason, status
	}
}

// SkipWaiting skips a waiting run. status is the need that is the reason, if any.
func (rs *Runs) SkipWaiting(j *store.Job, id run.ID, reason string, status *run.NeedStatus, now time.Time) {
	rs.store.Write(j)
	if w := *j.State.Links.FindWaiting(id); w.Override.Timer() != "" && j.Def != nil && reason != run.ReasonCancelled && reason != run.ReasonDeleted {
		j.State.Links.StopWaiting(id)
		rs.GiveUpTimer(j, jobstate.Deferred{ID: id, Due: w.Due, Trigger: w.Trigger, Override: w.Override}, reason, now)
		return
	}
	ev := EventOnWaiting(j, j.State.Links.FindWaiting(id), status)
	ev.Type, ev.State, ev.Reason, ev.Until = run.EventSkipped, run.StateSkipped, reason, time.Time{}
	j.State.Links.StopWaiting(id)
	if b := j.State.FindBackfill(ev.Backfill); b != nil {
		b.Progress.Begun++
		b.Progress.Ended(run.StateSkipped)
	}
	rs.store.ApplyResult(ev, now)
	rs.store.NotifySkipped(j, &ev, now)
}

// SkipAllWaiting skips the waiting runs of j that fit.
func (rs *Runs) SkipAllWaiting(j *store.Job, reason string, fits func(*jobstate.Waiting) bool, now time.Time) {
	if j.State.Links == nil {
		return
	}
	for _, w := range slices.Clone(j.State.Links.Waiting) {
		if fits(&w) {
			rs.SkipWaiting(j, w.ID, reason, nil, now)
		}
	}
}

// TakeKnown gives w what its request knows of its needs. The outputs in an answer replace those.
func TakeKnown(j *store.Job, w *jobstate.Waiting, known []run.Known) {
	for _, k := range known {
		if i := w.IndexOfUnmet(k.Job); i >= 0 && k.Contains(w.Due) && len(k.Hosts) == 0 {
			w.Unmet[i].Known = TakeOutputs(j, w, k.Job, k.Outputs)
			w.Unmet[i].KnownResult = k.Result
		}
	}
}

// TakeOutputs adds the outputs of an upstream run to the variables of w, and reports whether the
// state had room for them.
func TakeOutputs(j *store.Job, w *jobstate.Waiting, upstream string, outputs map[string]string) bool {
	if len(outputs) == 0 {
		return true
	}
	before, own := w.Override, *cmp.Or(w.Override, &jobstate.Override{})
	inputs := map[string]string{}
	maps.Copy(inputs, own.Inputs)
	for _, name := range slices.Sorted(maps.Keys(outputs)) {
		inputs[job.InputVariable(upstream, name)] = outputs[name]
	}
	own.Inputs, w.Override = inputs, nil
	fits := j.State.OverrideFits(&own)
	if w.Override = before; fits {
		w.Override = &own
	}
	return fits
}
