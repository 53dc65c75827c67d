package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// LockState is the state of a lock, or what a job has told its locks. It is immutable.
type LockState struct {
	// Queue has the tickets of a lock.
	Queue lock.Queue `json:"queue,omitempty" bound:"lock.MaxTickets"`
	// Wanted has the last list of a job for each lock. After an edit there may be several.
	Wanted map[string]lock.Queue `json:"wanted,omitempty" bound:"ticketsByLock"`
	// RepeatAt is when the lists are sent again.
	RepeatAt time.Time `json:"repeat_at"`
}

// Permit says which lock an attempt waits for or holds. The other fields are those of its run.Ticket.
type Permit struct {
	Lock    string    `json:"lock" bound:"word"`
	Number  int64     `json:"number" bound:"count"`
	Since   time.Time `json:"since"`
	Permits int       `json:"permits" bound:"small"`
	Fence   int64     `json:"fence,omitzero" bound:"count"`
}

// maxWanted is how many waiting tickets a job lists for a lock. The others follow as these are granted.
const maxWanted = 10

// Wanted returns the tickets of the unfinished runs, by lock.
func (st *JobState) Wanted() map[string]lock.Queue {
	var all map[string]lock.Queue
	for i := range st.Active {
		if p := st.Active[i].Permit; p != nil {
			if all == nil {
				all = map[string]lock.Queue{}
			}
			all[p.Lock] = append(all[p.Lock], run.Ticket{Number: p.Number, Job: st.Job, Run: st.Active[i].ID, Since: p.Since, Permits: p.Permits, Fence: p.Fence})
		}
	}
	for name, q := range all {
		slices.SortFunc(q, lock.Compare)
		all[name] = q[:min(len(q), len(q.Holders())+maxWanted)]
	}
	return all
}
