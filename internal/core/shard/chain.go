package shard

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A chain is a run or a backfill of several jobs, whose runs wait for each other instead of taking
// older results. A due time has one waiting run: a backfill adopts one that exists.

// chainRun records that a requested run is part of a chain. It returns false if the job has too many.
func (s *Shard) chainRun(j *shardJob, d jobstate.Deferred, c *run.Chain, now time.Time) bool {
	s.openLinks(j, now)
	l := j.st.Links
	if l.NeededChains(now) >= s.cfg.Limits.Chains {
		l.NoteChain(needs.Chain{ID: c.ID, At: now.UTC(), Stopped: d.Due})
		s.skipRun(j, d, run.ReasonNeedsFull, now)
		return false
	}
	entry := needs.Entry{Due: d.Due, Result: run.ResultPending, Run: d.ID, Chain: c.ID, At: now.UTC()}
	l.Chained = append(l.Chained, needs.ChainedRun{Entry: entry, Needs: c.Needs, Owed: len(c.Dependants)})
	return true
}

// chainBackfill records that b is part of a chain, if it is. stopped is as in needs.Chain.
func (s *Shard) chainBackfill(j *shardJob, b *jobstate.Backfill, stopped, now time.Time) {
	c := b.Progress.Chain
	if c == nil {
		return
	}
	s.openLinks(j, now)
	j.st.Links.NoteChain(needs.Chain{ID: c.ID, At: now.UTC(), Stopped: stopped.UTC()})
	for _, name := range c.Dependants {
		j.st.Links.Dependant(name).Reach(c.ID, b.Progress.From.Add(-1))
	}
}

// chainDone tells the upstream jobs that b asks about no further due times.
func (s *Shard) chainDone(j *shardJob, b *jobstate.Backfill, now time.Time) {
	if c := b.Progress.Chain; c != nil {
		for _, upstream := range c.Needs {
			s.signal(j, upstream, run.Signal{Kind: run.SignalChainDone, Chain: c.ID}, now)
		}
	}
}

// nameChain lets q ask for the result of the chain in which w has that need, if there is one.
func (j *shardJob) nameChain(q *run.Query, w *jobstate.Waiting, u *jobstate.Unmet) {
	l, b := j.st.Links, j.st.FindBackfill(w.Backfill)
	q.Repeat = w.Trigger == run.TriggerRequeue || b.Repairs()
	if q.Chain = b.ChainWith(u.Job); q.Chain != "" {
		q.From, q.At, q.Ahead = b.Progress.From, b.Progress.At, w.Due.After(b.Progress.Through)
	} else if u.Chain != "" {
		q.Chain, q.From, q.Ahead = u.Chain, w.Due, true
	} else if c := cmp.Or(l.ChainedRun(w.ID), l.ChainedAt(w.Due)); c != nil && w.Trigger.Manual() && !w.MadeByBackfill() && slices.Contains(c.Needs, u.Job) {
		q.Chain, q.At, q.Repeat = c.Entry.Chain, w.Due, w.Trigger != run.TriggerManual
	}
}

// chainStopped handles the answer that an upstream job has left the chain in which w needs it.
func (s *Shard) chainStopped(j *shardJob, w *jobstate.Waiting, upstream string, now time.Time) {
	b, u := j.st.FindBackfill(w.Backfill), &w.Unmet[w.IndexOfUnmet(upstream)]
	switch {
	case b.ChainWith(upstream) != "":
		s.cancelBackfill(j, b, "", run.Detailed(run.ReasonUpstreamSkipped, upstream), now)
	case u.Chain != "":
		u.Chain = ""
		s.query(j, w, now)
	default:
		s.skipWaiting(j, w.ID, run.Detailed(run.ReasonUpstreamSkipped, upstream), nil, now)
	}
}

// adoptAll lets a new backfill adopt the waiting runs of its due times. It must do so at once: the
// upstream job may be faster, and a run that it released meanwhile would run again.
func (s *Shard) adoptAll(j *shardJob, b *jobstate.Backfill, now time.Time) {
	l := j.st.Links
	if l == nil {
		return
	}
	for i := range l.Waiting {
		w := &l.Waiting[i]
		covered := slices.ContainsFunc(b.Ranges, func(r run.Range) bool { return r.Contains(w.Due) })
		if covered && j.schedules(w.Due) && j.adopts(b, w) {
			b.Adopted = append(b.Adopted, run.Range{From: w.Due, To: w.Due})
			s.adopt(j, b, w, now)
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
func (j *shardJob) adopts(b *jobstate.Backfill, w *jobstate.Waiting) bool {
	return w.Trigger != run.TriggerManual && w.Trigger != run.TriggerReplay && w.Skip == "" && w.Backfill != b.Progress.ID &&
		j.counts(b) && !j.hasOtherParams(w.Backfill, w.Override)
}

// adopt makes w a run of b. It keeps its ID and its trigger, and waits again for the needs that
// the chain of b repeats.
func (s *Shard) adopt(j *shardJob, b *jobstate.Backfill, w *jobstate.Waiting, now time.Time) {
	l, former := j.st.Links, j.st.FindBackfill(w.Backfill)
	if former != nil {
		former.Progress.Begun++
		former.Progress.Other++
	}
	if former.Paused() {
		s.explainAgain(w)
	}
	for i := range w.Unmet {
		w.Unmet[i].Chain = cmp.Or(former.ChainWith(w.Unmet[i].Job), w.Unmet[i].Chain)
	}
	w.Backfill, w.Until = b.Progress.ID, l.Until(now, j.needsTimeout())
	j.track(&jobstate.Deferred{ID: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill, Override: w.Override}, now)
	j.revise(w, slices.DeleteFunc(slices.Clone(l.Needs), func(n job.Need) bool { return b.ChainWith(n.Job) != "" }))
	j.forgetInputs(w, b)
	j.takeKnown(w, b.Known)
	if b.Progress.IgnoreNeeds {
		w.Unmet = nil
	}
	s.query(j, w, now)
}

// forgetInputs takes from w the outputs of the needs that the chain of b repeats. Their next results may have none.
func (j *shardJob) forgetInputs(w *jobstate.Waiting, b *jobstate.Backfill) {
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
		return !slices.ContainsFunc(j.st.Links.Needs, stillGiven)
	})
	if len(own.Inputs) == 0 {
		own.Inputs = nil
	}
	w.Override = &own
}

// disown ends the waiting runs of a cancelled backfill. Those that no backfill has made wait on.
func (s *Shard) disown(j *shardJob, b *jobstate.Backfill, now time.Time) {
	s.skipAllWaiting(j, run.ReasonCancelled, func(w *jobstate.Waiting) bool { return w.Backfill == b.Progress.ID && w.MadeByBackfill() }, now)
	for i := 0; j.st.Links != nil && i < len(j.st.Links.Waiting); i++ {
		if w := &j.st.Links.Waiting[i]; w.Backfill == b.Progress.ID {
			w.Backfill = ""
			j.revise(w, j.st.Links.Needs)
			s.query(j, w, now)
		}
	}
}

// heldByNeeds reports whether b must not begin another due time because of the runs that wait, or
// because of its dependants.
func (s *Shard) heldByNeeds(j *shardJob, b *jobstate.Backfill) bool {
	l, p := j.st.Links, &b.Progress
	if l == nil {
		return false
	}
	parks := l.Parked() <= s.cfg.Limits.Waiting
	waiting := l.CountWaiting(func(w *jobstate.Waiting) bool {
		return w.Backfill == p.ID && !w.Due.After(p.Through) && (!parks || !w.Blocked())
	})
	return p.Unfinished()+waiting >= p.Parallel || l.CountWaiting((*jobstate.Waiting).MadeByBackfill) >= s.cfg.Limits.Waiting+run.MaxBackfills*run.MaxParallel ||
		p.Chain != nil && len(j.def.Outputs) > 0 && l.Outruns(p.Chain, p.Through)
}
