package jobs

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// PendingKind says where a PendingRun comes from.
type PendingKind string

// The kinds. A run that was requested for later is a timer.
const (
	PendingTimer    PendingKind = "timer"
	PendingRetry    PendingKind = "retry"
	PendingBackfill PendingKind = "backfill"
	PendingWaiting  PendingKind = "waiting"
)

// PendingRun is one or more runs that will start, and that the job's future due times do not include.
type PendingRun struct {
	Job  string      `json:"job"`
	Kind PendingKind `json:"kind"`
	// At is the earliest start. It is zero for runs that start as soon as they can.
	At    time.Time `json:"at,omitzero"`
	Count int       `json:"count"`

	Run      run.ID `json:"run,omitempty"`
	TimerKey string `json:"timer_key,omitempty"`
	Backfill string `json:"backfill,omitempty"`
}

// In reports whether p can start within the window w. A window with a zero end is
// open, and a run without a time counts as starting now.
func (p *PendingRun) In(w plan.Window, now time.Time) bool {
	at := cmp.Or(p.At, now)
	beforeEnd := w.To.IsZero() || at.Before(w.To)
	return beforeEnd && !at.Before(w.From)
}

// IfAfter returns at in UTC if it is in the future, and otherwise zero. That is the
// At of a PendingRun, where zero means as soon as possible.
func IfAfter(at, now time.Time) time.Time {
	if at.After(now) {
		return at.UTC()
	}
	return time.Time{}
}

// PendingRuns returns those of the runs that wait for an attempt, for lists of what will run next. It leaves out
// blocked runs, and those that such a list already has from a schedule or a backfill.
func PendingRuns(runs []ledger.Run, now time.Time) []PendingRun {
	var all []PendingRun
	for i := range runs {
		r := &runs[i]
		staged := r.Trigger == run.TriggerSchedule && r.Due.After(now)
		waitsForNeeds := r.AwaitsNeeds() || r.AwaitsTurn()
		ofBackfill := r.Backfill != "" && waitsForNeeds
		if r.Ended() || r.State == run.StateStarted || r.Blocked() || staged || ofBackfill {
			continue
		}
		p := PendingRun{Job: r.Job, Kind: PendingWaiting, At: IfAfter(r.NotBefore, now), Count: 1, Run: r.ID, TimerKey: r.TimerKey}
		if last, _ := r.Last(); last.Number > 1 || last.Outcome != nil {
			p.Kind = PendingRetry
		}
		all = append(all, p)
	}
	return all
}

// PendingGroup is the pending runs of one kind of one job.
type PendingGroup struct {
	Job  string
	Kind PendingKind
	// Times are sorted, and may repeat. Untimed counts the runs that start as soon as they can.
	Times   []time.Time
	Untimed int
}

// GroupPending puts pending runs into one group for each job and kind, such as the retries of a job, and
// sorts the groups in that order. Each becomes one row of a list or a calendar.
func GroupPending(all []PendingRun) []PendingGroup {
	sorted := slices.SortedFunc(slices.Values(all), func(a, b PendingRun) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Kind, b.Kind), a.At.Compare(b.At))
	})
	var groups []PendingGroup
	for i, p := range sorted {
		if i == 0 || sorted[i-1].Job != p.Job || sorted[i-1].Kind != p.Kind {
			groups = append(groups, PendingGroup{Job: p.Job, Kind: p.Kind})
		}
		g := &groups[len(groups)-1]
		if p.At.IsZero() {
			g.Untimed += p.Count
		} else {
			g.Times = append(g.Times, p.At)
		}
	}
	return groups
}

// Due returns the start times of the group in the form of a schedule, so that calendars can count them like
// due times. Equal times are moved a nanosecond apart, so that each is counted.
func (g *PendingGroup) Due() plan.Due {
	times := slices.Clone(g.Times)
	for i := 1; i < len(times); i++ {
		if !times[i].After(times[i-1]) {
			times[i] = times[i-1].Add(time.Nanosecond)
		}
	}
	return plan.Due{Next: func(after time.Time) (time.Time, bool) {
		i := sort.Search(len(times), func(i int) bool { return times[i].After(after) })
		if i == len(times) {
			return time.Time{}, false
		}
		return times[i], true
	}}
}
