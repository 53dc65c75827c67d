package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// health returns j as package health needs it.
func (s *Shard) health(j *shardJob) health.Job {
	return health.Job{
		Def: j.def, State: j.st, Schedule: j.sched, Exclusions: j.except,
		Workers: s.workers, Timer: s.waitingTimer(j), LoadedAt: s.loadedAt,
	}
}

// checkTouched updates the health of the jobs that this Step has changed, and sends their notices.
func (s *Shard) checkTouched(now time.Time) {
	for _, j := range s.touched {
		s.checkHealth(j, now)
	}
}

// checkHealth leaves out a job that is still catching up. Its remaining due times may turn out to be paused.
func (s *Shard) checkHealth(j *shardJob, now time.Time) {
	if !s.loaded || !s.decides(j) || s.catchesUp(j, now) {
		return
	}
	result := s.notices(j).Sync(now)
	s.notify(j, result)
	if result.StateChanged {
		s.scheduleWake(j, now)
	}
}

func (s *Shard) catchesUp(j *shardJob, now time.Time) bool {
	if !j.wake.reached(now) {
		return false
	}
	due, ok := j.next()
	return ok && !due.After(now) && s.waitingRoom(j) > 0
}

// noteEnd tells the health of a job of due times that ev skips or cancels.
func (s *Shard) noteEnd(ev *run.Event) {
	if !jobstate.EndsWithoutResult(ev) {
		return
	}
	if j := s.job(ev.Job); j != nil {
		s.touch(j)
		s.writeIf(j, s.health(j).NoteEnd(ev))
	}
}

// noteNewDueTimes follows a change of the schedule or the calendars of j, which were those of old until since.
func (s *Shard) noteNewDueTimes(j *shardJob, old definition, since time.Time) {
	before := s.health(j)
	before.Schedule, before.Exclusions = old.sched, old.except
	s.writeIf(j, before.DueTimesChanged(since, j.sched))
}

// writeIf calls write if the state of j has changed.
func (s *Shard) writeIf(j *shardJob, changed bool) {
	if changed {
		s.write(j)
	}
}
