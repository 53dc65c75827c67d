package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// outage is the last period in which the shard had no owner, or its owner no membership snapshots.
type outage struct {
	from, to time.Time
	// aliveAt is the time of the last snapshot. For a new owner, it is that of the last decision that it knows of.
	aliveAt time.Time
	// resumedAt is when the shard was loaded, or last had due times to catch up on.
	resumedAt time.Time
	// reported says when each job last sent a notice about due times that it missed.
	reported map[string]time.Time
}

// settleTakes is how long after an outage the shard may still learn what has happened during it.
const settleTakes = 5 * time.Minute

func (o *outage) noteSnapshot(now time.Time) {
	if now.Sub(o.aliveAt) > grace {
		o.from, o.to = o.aliveAt, now
	}
	o.aliveAt = now
	if now.Sub(instant.Latest(o.to, o.resumedAt)) > settleTakes {
		o.reported = nil
	}
}

// justEndedAfter reports whether an outage has just ended that had begun by the given time.
func (o *outage) justEndedAfter(at, now time.Time) bool {
	current := *o
	current.noteSnapshot(now)
	return at.After(current.from.Add(-grace)) && now.Sub(current.to) <= settleTakes
}

// covers reports whether a was staged, and its time passed during the outage.
func (o *outage) covers(a *jobstate.Active, now time.Time) bool {
	current := *o
	current.noteSnapshot(now)
	return a.Staged.Before(a.NotBefore) && a.NotBefore.After(current.from) && a.NotBefore.Before(current.to)
}

func (o *outage) noteReported(job string, at time.Time) {
	if o.reported == nil {
		o.reported = map[string]time.Time{}
	}
	o.reported[job] = at
}
