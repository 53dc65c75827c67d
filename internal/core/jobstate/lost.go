package jobstate

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Lost is a due time that was skipped because of a need (run.LostToNeeds), and has neither succeeded nor been dismissed
// since. To save room, one entry can also cover earlier due times: Earlier counts them, and From is the first.
type Lost struct {
	Run run.ID    `json:"run"`
	Due time.Time `json:"due"`
	// Routine says that the followed job skipped this due time in favour of a later one. Nobody needs to repair it, so
	// any later success removes the entry.
	Routine bool      `json:"routine,omitzero"`
	Earlier int       `json:"earlier,omitzero" bound:"small"`
	From    time.Time `json:"from,omitzero"`
}

// Blocked counts what the needs of a job keep from running until somebody acts.
type Blocked struct {
	Waiting int       `json:"waiting" doc:"Runs that are blocked until a user intervenes."`
	Lost    int       `json:"lost" doc:"Due times that were skipped because of a dependency, and were neither repaired nor dismissed."`
	Since   time.Time `json:"since,omitzero" doc:"The earliest blocked or skipped due time."`
	Run     run.ID    `json:"run,omitempty" doc:"One of the first of these runs. Its chain leads to the cause."`

	LastLost    run.ID    `json:"last_lost,omitempty" doc:"The run of the newest lost due time. Discarding it dismisses all."`
	LastLostDue time.Time `json:"last_lost_due,omitzero"`
}

// MaxLostCount is the value from which Blocked.Lost is only a lower bound.
const MaxLostCount = 100_000

// Blocked returns what is blocked or lost, or nil if nothing is. l may be nil.
func (l *Links) Blocked() *Blocked {
	w := l.FirstWaiting((*Waiting).Blocked)
	if w == nil && (l == nil || len(l.Lost) == 0) {
		return nil
	}
	b := &Blocked{Waiting: l.CountWaiting((*Waiting).Blocked)}
	if w != nil {
		b.Since, b.Run = w.Due, w.ID
	}
	for _, lost := range l.Lost {
		if b.Run == "" || lost.First().Before(b.Since) {
			b.Since, b.Run = lost.First(), lost.Run
		}
		b.Lost, b.LastLost, b.LastLostDue = b.Lost+1+lost.Earlier, lost.Run, lost.Due
	}
	return b
}

// First returns the first due time that l covers.
func (l Lost) First() time.Time { return cmp.Or(l.From, l.Due) }

// Covers reports whether a due time lies between the first and the last one of l.
func (l Lost) Covers(due time.Time) bool { return !due.Before(l.First()) && !due.After(l.Due) }

// Regain takes a due time out of Lost when it succeeds for the first time. It also removes the routine entries before
// it.
func (l *Links) Regain(due time.Time) {
	var kept []Lost
	for _, lost := range l.Lost {
		if lost.Covers(due) {
			lost.Earlier--
		}
		if lost.Earlier >= 0 && (!lost.Routine || !lost.Due.Before(due)) {
			kept = append(kept, lost)
		}
	}
	l.Lost = kept
}
