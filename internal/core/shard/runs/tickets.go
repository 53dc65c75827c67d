package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// awaitsPermit reports whether a has a ticket for the lock of its job, and no permit yet.
func awaitsPermit(j *store.Job, a *jobstate.Active) bool {
	return a.Permit != nil && a.Permit.Lock == j.Def.Lock && a.Permit.Fence == 0
}

// takeTicket makes sure that a has a ticket for the lock of its job, and for no other. An attempt that
// goes on without its worker keeps what it has.
func (rs *Runs) takeTicket(j *store.Job, a *jobstate.Active, now time.Time) {
	if a.Takeovers > 0 || a.Permit == nil && j.Def.Lock == "" || a.Permit != nil && a.Permit.Lock == j.Def.Lock {
		return
	}
	rs.store.Write(j)
	if a.Permit = nil; j.Def.Lock != "" {
		j.State.Fence++
		a.Permit = &jobstate.Permit{Lock: j.Def.Lock, Number: j.State.Fence, Since: now.UTC(), Permits: j.Def.LockPermits}
	}
}

// retriesWithLock reports whether a is a later attempt that needs a permit. After an outage, it may get that before
// the job has caught up, and must still count as delayed by the outage.
func retriesWithLock(j *store.Job, a *jobstate.Active) bool { return a.Attempt > 1 && j.Def.Lock != "" }
