package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// Health returns j as package health needs it.
func (s *Store) Health(j *Job) health.Job {
	return health.Job{
		Def: j.Def, State: j.State, Schedule: j.Schedule, Exclusions: j.Exclusions,
		Workers: s.Workers, LoadedAt: s.LoadedAt, LockHolders: s.LockHolders,
	}
}

// Clock returns j as package wallclock needs it.
func (s *Store) Clock(j *Job) wallclock.Job {
	c := wallclock.Job{State: j.State, Schedule: j.Schedule, Earlier: j.Earlier, Seen: &s.ClockSeen, AcceptedAt: s.ClockAcceptedAt}
	if j.Def != nil {
		c.Paused, c.PausedUntil = j.Paused(), j.PausedUntil()
	}
	return c
}

// noteEnd tells the health and the clock of a job of due times that ev skips or cancels.
func (s *Store) noteEnd(ev *run.Event, now time.Time) {
	if !jobstate.EndsWithoutResult(ev) {
		return
	}
	if j := s.Job(ev.Job); j != nil {
		s.Touch(j)
		s.WriteIf(j, s.Health(j).NoteEnd(ev))
		s.WriteIf(j, s.Health(j).NoteLostInHold(ev))
		s.WriteIf(j, s.Clock(j).NoteSkip(ev, now))
	}
}

// Notices returns j as package notice needs it.
func (s *Store) Notices(j *Job) notice.Job {
	return notice.Job{Job: s.Health(j), ReportedMissed: s.Outage.reported[j.Name]}
}

// Notify writes the notices of j in the transaction of the state that remembers them.
func (s *Store) Notify(j *Job, r notice.Result) {
	s.WriteIf(j, r.StateChanged)
	for i := range r.Notices {
		n := &r.Notices[i]
		n.By = s.Config.By
		if j.Description != nil {
			n.Description = *j.Description
		}
		s.Out.Notices = append(s.Out.Notices, *n)
		if notice.ReportsOutage(n) {
			s.Outage.noteReported(j.Name, n.At)
		}
	}
}

// NotifySkipped counts due times that did not run, and writes their notices.
func (s *Store) NotifySkipped(j *Job, ev *run.Event, now time.Time) {
	j.State.Watch.NoteSkipped(ev)
	s.Notify(j, s.Notices(j).Skipped(ev, now))
}
