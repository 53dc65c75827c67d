package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// notices returns j as package notice needs it.
func (s *Shard) notices(j *shardJob) notice.Job {
	return notice.Job{
		Def: j.def, State: j.st, Schedule: j.sched, Exclusions: j.except,
		Workers: s.workers, ReportedMissed: s.outage.reported[j.name],
	}
}

// notify writes the notices of j in the transaction of the state that remembers them.
func (s *Shard) notify(j *shardJob, r notice.Result) {
	if r.StateChanged {
		s.write(j)
	}
	for i := range r.Notices {
		n := &r.Notices[i]
		n.By = s.cfg.By
		s.out.Notices = append(s.out.Notices, *n)
		if notice.ReportsOutage(n) {
			s.outage.noteReported(j.name, n.At)
		}
	}
}

// notifyNewDueTimes follows a change of the schedule or the calendars of j, which were those of old until since.
func (s *Shard) notifyNewDueTimes(j *shardJob, old definition, since time.Time) {
	before := s.notices(j)
	before.Schedule, before.Exclusions = old.sched, old.except
	s.notify(j, before.DueTimesChanged(since))
}

// notifySkipped counts due times that did not run, and writes their notices.
func (s *Shard) notifySkipped(j *shardJob, ev *run.Event, now time.Time) {
	j.st.Watch.NoteSkipped(ev)
	s.notify(j, s.notices(j).Skipped(ev, now))
}

// watchIsOutdated reports whether the state lacks a Watch that the definition needs, or has one too many.
func (j *shardJob) watchIsOutdated() bool { return notice.NeedsWatch(j.def) != (j.st.Watch != nil) }
