package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Outage is the last period in which the shard had no owner, or its owner no membership snapshots.
type Outage struct {
	from, to time.Time
	// AliveAt is the time of the last snapshot. For a new owner, it is that of the last decision that it knows of.
	AliveAt time.Time
	// ResumedAt is when the shard was loaded, or last had due times to catch up on.
	ResumedAt time.Time
	// SteadySince is when the shard was loaded, or its clock has last jumped.
	SteadySince time.Time
	// reported says when each job last sent a notice about due times that it missed.
	reported map[string]time.Time
}

// settleTakes is how long after an outage the shard may still learn what has happened during it.
const settleTakes = 5 * time.Minute

func (o *Outage) noteSnapshot(now time.Time) {
	if now.Sub(o.AliveAt) > admission.Grace {
		o.from, o.to = o.AliveAt, now
	}
	o.AliveAt = now
	if now.Sub(instant.Latest(o.to, o.ResumedAt)) > settleTakes {
		o.reported = nil
	}
}

// JustEndedAfter reports whether an outage has just ended that had begun by the given time.
func (o *Outage) JustEndedAfter(at, now time.Time) bool {
	current := *o
	current.noteSnapshot(now)
	return at.After(current.from.Add(-admission.Grace)) && now.Sub(current.to) <= settleTakes
}

// Covers reports whether a was staged, and its time passed during the outage.
func (o *Outage) Covers(a *jobstate.Active, now time.Time) bool {
	current := *o
	current.noteSnapshot(now)
	return a.Staged.Before(a.NotBefore) && a.NotBefore.After(current.from) && a.NotBefore.Before(current.to)
}

func (o *Outage) noteReported(job string, at time.Time) {
	if o.reported == nil {
		o.reported = map[string]time.Time{}
	}
	o.reported[job] = at
}

// Delay returns the last period in which the shard has waited for its clock, or into which other time zone data has
// moved due times of j. It is zero if there is neither.
func (s *Store) Delay(j *Job) run.Range {
	if moved := j.State.ZoneChange.Delay(); moved.To.After(s.ClockDelay.To) {
		return moved
	}
	return s.ClockDelay
}

// DelayedUntil returns the end of the planned move or of the Delay during which a due time of j came, or zero.
// Such a due time is late by Belfry's own doing.
func (s *Store) DelayedUntil(j *Job, due time.Time) time.Time {
	if delay := s.Delay(j); delay.Contains(due) {
		return delay.To
	}
	return s.Gaps.EndOfMove(due)
}
