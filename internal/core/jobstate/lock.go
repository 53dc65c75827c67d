package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// LockState is used in two ways. In the state of a lock, it has the lock's queue. In the state of a job, it has the
// tickets that the job has sent to its locks. A ticket is one run's request for a lock. It is immutable.
type LockState struct {
	// Queue has the tickets of a lock.
	Queue lock.Queue `json:"queue,omitempty" bound:"lock.MaxTickets"`
	// Wanted has the tickets that a job last sent, by the name of the lock. After an edit, a job may have tickets for
	// several locks.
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

// maxWanted is how many waiting tickets a job sends to a lock. It sends the others as these are granted.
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
