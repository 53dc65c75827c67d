package backfills

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A chain is a run or a backfill of several jobs, whose runs wait for each other instead of taking
// older results. A due time has one waiting run: a backfill adopts one that exists.

// ChainRun records that a requested run is part of a chain. It returns false if the job has too many.
func (bs *Backfills) ChainRun(j *store.Job, d jobstate.Deferred, c *run.Chain, now time.Time) bool {
	bs.store.OpenLinks(j, now)
	l := j.State.Links
	if l.NeededChains(now) >= bs.store.Config.Limits.Chains {
		l.NoteChain(needs.Chain{ID: c.ID, At: now.UTC(), Stopped: d.Due})
		bs.runs.SkipRun(j, d, run.ReasonNeedsFull, now)
		return false
	}
	entry := needs.Entry{Due: d.Due, Result: run.ResultPending, Run: d.ID, Chain: c.ID, At: now.UTC()}
	l.Chained = append(l.Chained, needs.ChainedRun{Entry: entry, Needs: c.Needs, Owed: len(c.Dependants)})
	return true
}

// chainBackfill records that b is part of a chain, if it is. stopped is as in needs.Chain.
func (bs *Backfills) chainBackfill(j *store.Job, b *jobstate.Backfill, stopped, now time.Time) {
	c := b.Progress.Chain
	if c == nil {
		return
	}
	bs.store.OpenLinks(j, now)
	j.State.Links.NoteChain(needs.Chain{ID: c.ID, At: now.UTC(), Stopped: stopped.UTC()})
	for _, name := range c.Dependants {
		j.State.Links.Dependant(name).Reach(c.ID, b.Progress.From.Add(-1))
	}
}

// chainDone tells the upstream jobs that b asks about no further due times.
func (bs *Backfills) chainDone(j *store.Job, b *jobstate.Backfill, now time.Time) {
	if c := b.Progress.Chain; c != nil {
		for _, upstream := range c.Needs {
			bs.store.Signal(j, upstream, run.Signal{Kind: run.SignalChainDone, Chain: c.ID}, now)
		}
	}
}

// ChainStopped handles the answer that an upstream job has left the chain in which w needs it.
func (bs *Backfills) ChainStopped(j *store.Job, w *jobstate.Waiting, upstream string, now time.Time) {
	b, u := j.State.FindBackfill(w.Backfill), &w.Unmet[w.IndexOfUnmet(upstream)]
	switch {
	case b.ChainWith(upstream) != "":
		bs.cancel(j, b, "", run.Detailed(run.ReasonUpstreamSkipped, upstream), now)
	case u.Chain != "":
		u.Chain = ""
		bs.runs.Query(j, w, now)
	default:
		bs.runs.SkipWaiting(j, w.ID, run.Detailed(run.ReasonUpstreamSkipped, upstream), nil, now)
	}
}

// adoptAll lets a new backfill adopt the waiting runs of its due times. It must do so at once: the
// upstream job may be faster, and a run that it released meanwhile would run again.
func (bs *Backfills) adoptAll(j *store.Job, b *jobstate.Backfill, now time.Time) {
	l := j.State.Links
	if l == nil {
		return
	}
	for i := range l.Waiting {
		w := &l.Waiting[i]
		covered := slices.ContainsFunc(b.Ranges, func(r run.Range) bool { return r.Contains(w.Due) })
		if covered && j.WasDue(w.Due) && adopts(j, b, w) {
			b.Adopted = append(b.Adopted, run.Range{From: w.Due, To: w.Due})
			bs.adopt(j, b, w, now)
		}
	}
	if c := b.Progress.Chain; c != nil && (len(c.Needs) == 1 || b.Repairs()) { // the request came even later than the result
		for i := range l.Results {
			if e := &l.Results[i]; e.Chain == c.ID && l.FindWaiting(e.Run) == nil && len(b.Adopted) < jobstate.MaxAdopted {
				b.Adopted = append(b.Adopted, run.Range{From: e.Due, To: instant.Latest(e.Due, e.Through)})
			}
		}
	}
}

// adopts reports whether w does what a run of b for its due time would.
func adopts(j *store.Job, b *jobstate.Backfill, w *jobstate.Waiting) bool {
	former := j.State.FindBackfill(w.Backfill)
	if former != nil && former.Progress.IgnoreNeeds { // only a hold keeps such a run among those that wait
		return false
	}
	return w.Trigger != run.TriggerManual && w.Trigger != run.TriggerReplay && w.Skip == "" && w.Backfill != b.Progress.ID &&
		j.Counts(b) && !j.HasOtherParams(w.Backfill, w.Override)
}

// adopt makes w a run of b. It keeps its ID and its trigger, and waits again for the needs that
// the chain of b repeats.
func (bs *Backfills) adopt(j *store.Job, b *jobstate.Backfill, w *jobstate.Waiting, now time.Time) {
	l, former := j.State.Links, j.State.FindBackfill(w.Backfill)
	if former != nil {
		former.Progress.Begun++
		former.Progress.Other++
	}
	if former.Paused() {
		bs.runs.ExplainAgain(w)
	}
	for i := range w.Unmet {
		w.Unmet[i].Chain = cmp.Or(former.ChainWith(w.Unmet[i].Job), w.Unmet[i].Chain)
	}
	w.Backfill, w.Until = b.Progress.ID, l.Until(now, runs.NeedsTimeout(j))
	j.Track(&jobstate.Deferred{ID: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill, Override: w.Override}, now)
	runs.ReviseNeeds(j, w, slices.DeleteFunc(slices.Clone(l.Needs), func(n job.Need) bool { return b.ChainWith(n.Job) != "" }))
	forgetInputs(j, w, b)
	runs.TakeKnown(j, w, b.Known)
	if b.Progress.IgnoreNeeds {
		w.Unmet = nil
	}
	// A repetition may now decide its due time. Readers learn that from its next event, and no answer is left to cause one.
	if w.Trigger.Manual() && len(w.Unmet) == 0 {
		bs.runs.ExplainAgain(w)
	}
	bs.runs.Query(j, w, now)
}

// forgetInputs takes from w the outputs of the needs that the chain of b repeats. Their next results may have none.
func forgetInputs(j *store.Job, w *jobstate.Waiting, b *jobstate.Backfill) {
	repeatsNeeds := b.Progress.Chain != nil && !b.Progress.IgnoreNeeds
	if w.Override == nil || !repeatsNeeds {
		return
	}
	own := *w.Override
	own.Inputs = maps.Clone(own.Inputs)
	maps.DeleteFunc(own.Inputs, func(variable, _ string) bool {
		stillGiven := func(n job.Need) bool {
			return b.ChainWith(n.Job) == "" && strings.HasPrefix(variable, job.InputVariable(n.Job, ""))
		}
		return !slices.ContainsFunc(j.State.Links.Needs, stillGiven)
	})
	if len(own.Inputs) == 0 {
		own.Inputs = nil
	}
	w.Override = &own
}

// disown ends the waiting runs of a cancelled backfill. Those that no backfill has made wait on.
func (bs *Backfills) disown(j *store.Job, b *jobstate.Backfill, now time.Time) {
	bs.runs.SkipAllWaiting(j, run.ReasonCancelled, func(w *jobstate.Waiting) bool { return w.Backfill == b.Progress.ID && w.MadeByBackfill() }, now)
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Waiting); i++ {
		if w := &j.State.Links.Waiting[i]; w.Backfill == b.Progress.ID {
			w.Backfill = ""
			runs.ReviseNeeds(j, w, j.State.Links.Needs)
			bs.runs.Query(j, w, now)
		}
	}
}

// blockedByNeeds reports whether b must not begin another due time because of the runs that wait, or
// because of its dependants.
func (bs *Backfills) blockedByNeeds(j *store.Job, b *jobstate.Backfill) bool {
	l, p := j.State.Links, &b.Progress
	if l == nil {
		return false
	}
	parks := l.Parked() <= bs.store.Config.Limits.Waiting
	waiting := l.CountWaiting(func(w *jobstate.Waiting) bool {
		return w.Backfill == p.ID && !w.Due.After(p.Through) && (!parks || !w.Blocked())
	})
	return p.Unfinished()+waiting >= p.Parallel || l.CountWaiting((*jobstate.Waiting).MadeByBackfill) >= bs.store.Config.Limits.Waiting+run.MaxBackfills*run.MaxParallel ||
		p.Chain != nil && len(j.Def.Outputs) > 0 && l.Outruns(p.Chain, p.Through)
}
