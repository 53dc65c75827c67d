package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Backfill is an unfinished backfill. Its slices are immutable.
type Backfill struct {
	Progress run.Progress `json:"progress" copy:"shared"`
	Ranges   []run.Range  `json:"ranges" bound:"run.MaxRanges" copy:"shared"`
	// Known and NotDue are copied from the request.
	Known  []run.Known `json:"known,omitempty" bound:"known" copy:"shared"`
	NotDue []run.Range `json:"not_due,omitempty" bound:"run.MaxRanges" copy:"shared"`
	// Adopted contains the due times that already had a run when the backfill was requested. The backfill creates no
	// new run for them.
	Adopted []run.Range `json:"adopted,omitempty" bound:"jobstate.MaxAdopted" copy:"shared"`
}

// MaxAdopted limits Backfill.Adopted. It is higher than the number of runs that can wait.
const MaxAdopted = 400

// FindBackfill returns the unfinished backfill with the ID, or nil.
func (st *JobState) FindBackfill(id string) *Backfill {
	for i := range st.Backfills {
		if st.Backfills[i].Progress.ID == id {
			return &st.Backfills[i]
		}
	}
	return nil
}

// Backfilling reports whether a backfill of the job is running.
func (st *JobState) Backfilling() bool {
	return slices.ContainsFunc(st.Backfills, func(b Backfill) bool { return b.Progress.Phase == run.PhaseRunning })
}

// DropBackfill removes a backfill that has ended.
func (st *JobState) DropBackfill(id string) {
	st.Backfills = slices.DeleteFunc(slices.Clone(st.Backfills), func(b Backfill) bool { return b.Progress.ID == id })
	if len(st.Backfills) == 0 {
		st.Backfills = nil
	}
}

// dispatched counts the run of ev as begun in its backfill, if it has one. It is used when events are replayed.
func (st *JobState) dispatched(ev *run.Event) {
	if b := st.FindBackfill(ev.Backfill); b != nil {
		b.Progress.Begun++
		b.Progress.Through = instant.Latest(b.Progress.Through, ev.Due)
	}
}

// ranOne counts a run that has ended in its backfill, if it has one.
func (st *JobState) ranOne(backfill string, state run.State) {
	if b := st.FindBackfill(backfill); b != nil && backfill != "" {
		b.Progress.Ended(state)
	}
}

// Others returns the number of active runs that belong to no backfill. A run with `each` counts once, however many
// children it has.
func (st *JobState) Others() int {
	n := len(st.Active)
	for i := 0; st.Roster != nil && i < len(st.Active); i++ {
		if st.Active[i].IsChild() {
			n--
		}
	}
	for i := range st.Backfills {
		n -= st.Backfills[i].Progress.Unfinished()
	}
	return n
}

// Paused reports whether b is paused. b may be nil.
func (b *Backfill) Paused() bool { return b != nil && b.Progress.Phase == run.PhasePaused }

// Repairs reports whether b, which may be nil, is part of a repair.
func (b *Backfill) Repairs() bool {
	return b != nil && b.Progress.Repairs()
}

// ChainWith returns the ID of b's chain if that chain also runs the given upstream job for b, and otherwise "". b may
// be nil.
func (b *Backfill) ChainWith(upstream string) string {
	if b == nil || b.Progress.Chain == nil || !slices.Contains(b.Progress.Chain.Needs, upstream) {
		return ""
	}
	return b.Progress.Chain.ID
}

// Remaining returns the periods that b has yet to begin.
func (b *Backfill) Remaining() (all []run.Range) {
	for _, r := range b.Ranges {
		all = append(all, run.Range{From: instant.Latest(r.From, b.Progress.Through.Add(1)), To: instant.Earliest(r.To, b.Progress.To)})
	}
	return all
}

// HasAdopted reports whether a due time already had a run when b was requested.
func (b *Backfill) HasAdopted(due time.Time) bool {
	return slices.ContainsFunc(b.Adopted, func(r run.Range) bool { return r.Contains(due) })
}

// InBackfill reports whether an unfinished run belongs to a backfill.
func (st *JobState) InBackfill(id run.ID) bool {
	if a := st.Find(id); a != nil {
		return a.Backfill != ""
	}
	w := st.Links.FindWaiting(id)
	return w != nil && w.Backfill != ""
}
