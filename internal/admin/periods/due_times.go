package periods

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/plan"
)

// DueTimes sums up the due times of a job in a period.
type DueTimes struct {
	// First and Last are the first and the last due time that runs. If calendars and blackouts
	// exclude all, they are the first and the last of those. They are zero if there is none.
	First, Last time.Time
	// Count is the number of due times that run, and Excluded that of the others.
	Count, Excluded int
	// More says that the period has further due times, which were not examined.
	More bool
}

// DueIn counts the due times of d in the window w, with the first and the last, for lists of what runs in a
// period. It examines no more than most of them, because a job can be due every second.
func DueIn(d plan.Due, w plan.Window, most int) DueTimes {
	var t DueTimes
	if d.Next == nil {
		return t
	}
	for at, ok := d.Next(w.From.Add(-1)); ok && at.Before(w.To); at, ok = d.Next(at) {
		if t.More = t.Count+t.Excluded >= most; t.More {
			break
		}
		if d.Skipped == nil || !d.Skipped(at) {
			if t.Count++; t.Count == 1 {
				t.First = at
			}
			t.Last = at
			continue
		}
		if t.Excluded++; t.First.IsZero() {
			t.First = at
		}
		if t.Count == 0 {
			t.Last = at
		}
	}
	return t
}
