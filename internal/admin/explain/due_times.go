package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// explanation contains everything that is needed to explain the due times of a
// job.
type explanation struct {
	def     definition
	now     time.Time
	through time.Time // all due times up to this one were decided
	ledger  *ledger.Ledger
	gaps    run.Gaps
	times   past.DueTimes
	zone    *time.Location
	// created is when the job was first applied, or zero if that is not recorded.
	created time.Time
	// keptSkips are those that only the history has.
	keptSkips []ledger.Skip
	// aside is the reason why the job is set aside, or empty.
	aside  string
	hidden func(ledger.Entry) bool // may be nil
}

// eventless reports whether nothing is recorded about the verdict's due time: neither a run nor a skip.
func eventless(v *Verdict) bool { return v.Run == nil && v.Skip == nil }

// MaxDueTimes limits how many due times are examined.
const MaxDueTimes = 1_000_000

// verdicts returns what has happened to the due times between from and to, oldest first. It merges those in the ledger with
// those that only its schedules have. It keeps the newest ones, at most limit, or all if limit is 0.
func (e *explanation) verdicts(from, to time.Time, limit int) []Verdict {
	entries := e.ledger.Entries(e.def.Name, from, to)
	for i := range e.keptSkips {
		entries = append(entries, ledger.Entry{Due: e.keptSkips[i].Due, Skip: &e.keptSkips[i]})
	}
	slices.SortStableFunc(entries, func(a, b ledger.Entry) int { return a.Due.Compare(b.Due) })
	if e.hidden != nil {
		entries = slices.DeleteFunc(entries, e.hidden)
	}
	known := map[int64]bool{}
	var ranges []*ledger.Skip
	for _, entry := range entries {
		known[entry.Due.UnixNano()] = true
		if entry.Skip != nil {
			ranges = append(ranges, entry.Skip)
		}
	}
	var verdicts []Verdict
	for _, due := range e.due(from, to) {
		for len(entries) > 0 && !entries[0].Due.After(due) {
			verdicts, entries = append(verdicts, recorded(entries[0])), entries[1:]
		}
		covered := slices.ContainsFunc(ranges, func(s *ledger.Skip) bool {
			return !due.Before(s.Due) && !due.After(s.Through)
		})
		if !covered && !known[due.UnixNano()] {
			verdicts = appendVerdict(verdicts, Verdict{Entry: ledger.Entry{Due: due}, Fate: e.unrecorded(due), Gap: e.gaps.At(due)})
		}
	}
	for _, entry := range entries {
		verdicts = append(verdicts, recorded(entry))
	}
	if limit > 0 {
		verdicts = verdicts[max(0, len(verdicts)-limit):]
	}
	return verdicts
}

// appendVerdict appends a verdict, or joins it to the last one if both have no events and the same fate.
// A new job can have a whole day of such due times, which then take one line.
func appendVerdict(all []Verdict, v Verdict) []Verdict {
	last := len(all) - 1
	if last < 0 || !eventless(&v) || !eventless(&all[last]) || all[last].Fate != v.Fate || all[last].Gap != v.Gap {
		return append(all, v)
	}
	all[last].Through, all[last].Count = v.Due, max(all[last].Count, 1)+1
	return all
}

// due returns the due times that the job has had between from and to. Of those in the future, it only has the first.
func (e *explanation) due(from, to time.Time) []time.Time {
	var all []time.Time
	at := from.Add(-time.Nanosecond)
	for range MaxDueTimes {
		at = e.times.Next(at)
		if at.IsZero() || at.After(to) {
			break
		}
		all = append(all, at.In(e.zone))
		if at.After(e.now) {
			break
		}
	}
	return all
}

// recorded returns the verdict for a due time that the ledger has: skipped, or the state of its run.
func recorded(entry ledger.Entry) Verdict {
	if entry.Skip != nil {
		return Verdict{Entry: entry, Fate: Skipped}
	}
	return Verdict{Entry: entry, Fate: Fate(entry.Run.State)}
}

// unrecorded says why a due time has no events: it is still to come, is older than the
// definition, has expired from Kafka, or has not been decided.
func (e *explanation) unrecorded(due time.Time) Fate {
	switch {
	case due.After(e.now):
		return Pending
	case e.predatesSchedule(due):
		return Superseded
	case !due.After(e.through):
		return Forgotten
	case e.aside != "":
		return SetAside
	}
	return Undecided
}

// predatesSchedule reports whether a due time is from before the job existed, or from a time whose schedule is not known.
func (e *explanation) predatesSchedule(due time.Time) bool {
	return due.Before(cmp.Or(e.created, e.def.Job.AppliedAt)) || !e.times.Known(due)
}
