package waits

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// Sources read the parts of a Situation. Running may have any order.
type Sources struct {
	Members func() (member.Roster, error)
	Running func() ([]ledger.Run, error)
	Job     func(name string) (*job.Job, error)
	Locks   func() ([]states.Lock, error)
}

// Situation returns the situation at now. It reads each part when that is first needed, so that a list
// without overdue runs reads nothing. The first error is stored in failed.
func (s Sources) Situation(now time.Time, failed *error) *Situation {
	roster, running := readOnce(s.Members, failed), readOnce(s.Running, failed)
	return &Situation{
		Now:     now,
		Members: func() []member.Listed { return roster().Members },
		Running: sync.OnceValue(func() []ledger.Run { return slices.SortedFunc(slices.Values(running()), OldestFirst) }),
		Job:     scan.ReadOncePerJob(s.Job, failed),
		Locks:   readOnce(s.Locks, failed),
	}
}

// readOnce returns a function that calls read the first time, and then repeats its value.
// It stores an error in failed, unless that already has one.
func readOnce[T any](read func() (T, error), failed *error) func() T {
	return sync.OnceValue(func() T {
		value, err := read()
		*failed = cmp.Or(*failed, err)
		return value
	})
}
