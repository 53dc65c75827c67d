package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A job's state has all that its health depends on, however long ago that happened. So a reader of
// the states and a server's history come to the same result.

// maxLost is how many entries Links.Lost has. Beyond that, the oldest ones are joined, and
// counted up to maxJoined.
const maxLost, maxJoined = 32, 100_000

// Lost is a due time that was lost by a need (run.LostToNeeds), and has neither succeeded nor been
// dismissed since. With Earlier, it also stands for that many due times from From on.
type Lost struct {
	Run run.ID    `json:"run"`
	Due time.Time `json:"due"`
	// Routine says that the job follows one that left this due time to its next. A later success ends it.
	Routine bool      `json:"routine,omitzero"`
	Earlier int       `json:"earlier,omitzero"`
	From    time.Time `json:"from,omitzero"`
}

// Blocked counts what the needs of a job keep from running until somebody acts.
type Blocked struct {
	Waiting int       `json:"waiting" doc:"Runs that do not start unless somebody acts."`
	Lost    int       `json:"lost" doc:"Due times that were skipped because of a need, and were neither repaired nor dismissed."`
	Since   time.Time `json:"since,omitzero" doc:"The first due time of them all."`
	Run     run.ID    `json:"run,omitempty" doc:"One of the first of these runs. Its chain leads to the cause."`

	LastLost    run.ID    `json:"last_lost,omitempty" doc:"The run of the newest lost due time. Discarding it dismisses all."`
	LastLostDue time.Time `json:"last_lost_due,omitzero"`
}

// Blocked returns what is blocked or lost, or nil if nothing is. l may be nil.
func (l *Links) Blocked() *Blocked {
	w := l.firstWaiting((*Waiting).Blocked)
	if w == nil && (l == nil || len(l.Lost) == 0) {
		return nil
	}
	b := &Blocked{Waiting: l.countWaiting((*Waiting).Blocked)}
	if w != nil {
		b.Since, b.Run = w.Due, w.ID
	}
	for _, lost := range l.Lost {
		if b.Run == "" || lost.first().Before(b.Since) {
			b.Since, b.Run = lost.first(), lost.Run
		}
		b.Lost, b.LastLost, b.LastLostDue = b.Lost+1+lost.Earlier, lost.Run, lost.Due
	}
	return b
}

func (l Lost) first() time.Time { return cmp.Or(l.From, l.Due) }

func (l Lost) covers(due time.Time) bool { return !due.Before(l.first()) && !due.After(l.Due) }

// recordLost updates the lost due times of j, which has links, before its results are.
func (j *shardJob) recordLost(ev *run.Event) {
	l := j.st.Links
	state, _ := ev.Final()
	switch {
	case ev.Run == "" || ev.Trigger == run.TriggerManual:
	case ev.State == run.StateSkipped && run.LostToNeeds(ev.Reason, ev.Need):
		if j.lacks(ev) && (!ev.Trigger.Manual() || j.schedules(ev.Due)) {
			j.lose(ev)
		}
	case len(l.Lost) == 0:
	case ev.Type == run.EventDiscarded:
		l.Lost = l.Lost[slices.IndexFunc(l.Lost, func(lost Lost) bool { return lost.Run == ev.Run })+1:]
	case (state == run.StateSucceeded || ev.Type == run.EventMarked) && j.lacks(ev):
		l.regain(ev.Due)
	}
	if len(l.Lost) == 0 {
		l.Lost = nil
	}
}

// lacks reports whether the run of ev counts for its due time, and that has not succeeded before.
func (j *shardJob) lacks(ev *run.Event) bool {
	e := j.st.Links.Results.Find(ev.Due)
	return (e == nil || !e.Succeeded()) && j.counts(j.st.backfill(ev.Backfill))
}

func (j *shardJob) lose(ev *run.Event) {
	l, lost := j.st.Links, Lost{Run: ev.Run, Due: ev.Due.UTC()}
	if n := ev.Need; n != nil && l.Follows && n.Job == l.Needs[0].Job && !ev.Trigger.Manual() {
		lost.Routine = needs.Superseded(cmp.Or(n.Cause, n.Reason))
	}
	caughtUp := func(r Summary) bool { return r.State == run.StateSucceeded && r.Due.After(lost.Due) }
	if lost.Routine && slices.ContainsFunc(j.st.Recent, caughtUp) || slices.ContainsFunc(l.Lost, func(o Lost) bool { return o.covers(lost.Due) }) {
		return
	}
	at, _ := slices.BinarySearchFunc(l.Lost, lost, func(a, b Lost) int { return a.Due.Compare(b.Due) })
	l.Lost = slices.Insert(slices.Clone(l.Lost), at, lost)
	if len(l.Lost) <= maxLost {
		return
	}
	i := 0
	for i < maxLost && l.Lost[i].Routine != l.Lost[i+1].Routine {
		i++
	}
	i %= maxLost // the first two if no neighbours are alike
	old, next := l.Lost[i], &l.Lost[i+1]
	next.From, next.Earlier, next.Routine = old.first(), min(next.Earlier+old.Earlier+1, maxJoined), next.Routine && old.Routine
	l.Lost = slices.Delete(l.Lost, i, i+1)
}

// regain notes the first success of a due time.
func (l *Links) regain(due time.Time) {
	var kept []Lost
	for _, lost := range l.Lost {
		if lost.covers(due) {
			lost.Earlier--
		}
		if lost.Earlier >= 0 && (!lost.Routine || !lost.Due.Before(due)) {
			kept = append(kept, lost)
		}
	}
	l.Lost = kept
}

// decisive returns the runs of Recent that decide whether the job is failing: of those that have
// succeeded or died, the one with the newest due time and the one that ended last.
func (st *JobState) decisive() (newest, last run.ID) {
	var due time.Time
	for i := range st.Recent {
		r := &st.Recent[i]
		if r.State != run.StateSucceeded && r.State != run.StateDead {
			continue
		}
		if last = r.ID; r.Due.After(due) || r.Due.Equal(due) && r.State == run.StateSucceeded {
			newest, due = r.ID, r.Due
		}
	}
	return newest, last
}
