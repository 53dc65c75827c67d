package chain

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// endsUnknown reports whether work that was cancelled for a reason may have gone on without a record.
func endsUnknown(reason string) bool {
	return run.Reason(reason).Is(run.ReasonRestored, run.ReasonSalvaged, run.ReasonEventsLost, run.ReasonMoved)
}

// mayHaveRun returns why it is not known whether a due time has run, or "".
func (f *Facts) mayHaveRun(name string, due time.Time) string {
	was, gap := f.resultOf(name, due), f.Gaps[name].At(due)
	if why := f.mayHaveRunAsAnother(name, due); why != "" {
		return why
	}
	switch {
	case was.state == Cancelled && endsUnknown(was.run.Reason):
		return (&run.Gap{Reason: was.run.Reason}).Words()
	case gap == nil || gap.NothingRan:
	case was.state == unknown, gap.Reason == run.ReasonMoved && was.state.in(Skipped, Lost): // the job was only paused here
		return gap.Words()
	}
	for _, e := range f.Backfills {
		if b := e.Progress; e.Job == name && endsUnknown(e.Reason) && !due.Before(b.From) && due.After(b.Through) && !due.After(b.To) &&
			(was.run == nil || was.run.UpdatedAt().Before(b.At)) && f.lostAt(name, e.At) {
			return (&run.Gap{Reason: e.Reason}).Words()
		}
	}
	return ""
}

// mayHaveRunAsAnother returns why the work of a due time without a run may have been done by another run, or "".
func (f *Facts) mayHaveRunAsAnother(name string, due time.Time) string {
	if f.resultOf(name, due).state != unknown {
		return ""
	}
	rs, times := f.resultsOf(name), f.dueTimes(name)
	ran, recorded := rs.predecessor[due]
	mayBeCovered := !recorded && !rs.predecessorRan.IsZero() && times.Previous(due).Before(rs.predecessorRan)
	switch {
	case ran, mayBeCovered:
		return "a deleted job had the same name"
	case f.Outdated(name) && !times.Known(due):
		return "no scheduler has seen the job's last edit yet"
	case !times.Known(due), f.hasStrayNear(name, due):
		return "the schedule that the job had then is not recorded"
	}
	return ""
}

// isStray reports whether a schedule or a backfill has run a job at a time that is none of its known due times. That
// happens after a release up to 0.12 has backfilled the time before the job's creation.
func (f *Facts) isStray(r *ledger.Run) bool {
	fromSchedule := !r.Trigger.Manual() || r.Trigger == run.TriggerBackfill
	return fromSchedule && stateOf(r).in(Succeeded, Running) && !f.isDue(r.Job, r.Due)
}

// hasStrayNear reports whether a job has a stray run between the due times before and after one.
func (f *Facts) hasStrayNear(name string, due time.Time) bool {
	strays, times := f.resultsOf(name).strays, f.dueTimes(name)
	if len(strays) == 0 {
		return false
	}
	i, _ := slices.BinarySearchFunc(strays, times.Previous(due).Add(1), time.Time.Compare)
	return i < len(strays) && strays[i].Before(cmp.Or(times.Next(due), f.Now))
}

// lostAt reports whether a reset at an instant may have followed a loss of events.
func (f *Facts) lostAt(name string, at time.Time) bool {
	gap := f.Gaps[name].At(at)
	return gap == nil || !gap.NothingRan
}

// withoutUnknown leaves out the due times that may have run, and warns of them. It also warns of
// those from before a gap, which stay: otherwise none of them could ever be repaired.
func (p *planner) withoutUnknown(name string, due []time.Time) (kept []time.Time) {
	if p.IncludeUnknown {
		return due
	}
	var left, earlier []time.Time
	var why, whyEarlier string
	for _, at := range due {
		if because := p.mayHaveRun(name, at); because != "" {
			left, why = append(left, at), cmp.Or(why, because)
			continue
		}
		kept = append(kept, at)
		known := at
		if was := p.resultOf(name, at); was.run != nil {
			known = was.run.UpdatedAt()
		}
		after := func(g run.Gap) bool { return !g.NothingRan && g.Reason != run.GapExpired && g.To.After(known) }
		if i := slices.IndexFunc(p.Gaps[name], after); i >= 0 {
			earlier, whyEarlier = append(earlier, at), p.Gaps[name][i].Words()
		}
	}
	if len(left) > 0 {
		backfill := backfillOf(name, left)
		backfill.OnlyMissed, backfill.IncludeUnknown, backfill.CurrentSchedule = true, true, p.CurrentSchedule
		p.warn("%s is left out, and may have run already: its results are unknown, because %s%s",
			p.describe(name, left), why, p.advise(backfill, name, left[0], "runs it anyway"))
	}
	if len(earlier) > 0 {
		p.warn("%s is included, because it had not succeeded before %s. If it has run since then, it will run twice", p.describe(name, earlier), whyEarlier)
	}
	return kept
}
