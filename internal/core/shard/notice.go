package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// notices returns j as package notice needs it.
func (s *Shard) notices(j *shardJob) notice.Job {
	return notice.Job{Job: s.health(j), ReportedMissed: s.outage.reported[j.name]}
}

// notify writes the notices of j in the transaction of the state that remembers them.
func (s *Shard) notify(j *shardJob, r notice.Result) {
	s.writeIf(j, r.StateChanged)
	for i := range r.Notices {
		n := &r.Notices[i]
		n.By = s.cfg.By
		s.out.Notices = append(s.out.Notices, *n)
		if notice.ReportsOutage(n) {
			s.outage.noteReported(j.name, n.At)
		}
	}
}

// notifySkipped counts due times that did not run, and writes their notices.
func (s *Shard) notifySkipped(j *shardJob, ev *run.Event, now time.Time) {
	j.st.Watch.NoteSkipped(ev)
	s.notify(j, s.notices(j).Skipped(ev, now))
}
