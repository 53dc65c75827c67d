package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// watched reports whether the definition of j has notices, or needs its failures counted.
func (j *shardJob) watched() bool {
	if j.def == nil {
		return false
	}
	return len(j.def.Notify) > 0 || j.def.PauseAfterFailures > 0
}

// watch starts or ends the Watch of j according to its definition. After a
// pause, it starts again.
func (s *Shard) watch(j *shardJob, wasPaused bool, now time.Time) {
	switch {
	case !j.watched():
		if j.st.Watch != nil {
			s.closeIncidents(j, now)
			j.st.Watch = nil
			s.write(j)
		}
	case j.st.Watch == nil:
		j.st.Watch = &jobstate.Watch{Since: now.UTC()}
		s.write(j)
	case wasPaused && !j.paused():
		s.restartDeadlines(j, now)
		if j.def.PauseAfterFailures > 0 {
			j.st.Watch.FailuresBeforeResume = j.st.Watch.Failures
		}
	default:
		s.notifyStillNoSuccess(j, now)
	}
}

// restartDeadlines lets expect_success_within and done_by count from now, because j was not meant to run before.
func (s *Shard) restartDeadlines(j *shardJob, now time.Time) {
	if j.st.Watch != nil {
		j.st.Watch.Since = now.UTC()
		s.write(j)
	}
}

// notifyStillNoSuccess repeats an open notice of a missing success to the targets that have not had it.
func (s *Shard) notifyStillNoSuccess(j *shardJob, now time.Time) {
	w := j.st.Watch
	if j.def.ExpectSuccessWithin > 0 && !j.paused() && w.FindIncident(job.WhenNoSuccess) != nil {
		s.notifyUntold(j, job.WhenNoSuccess, keyOf(w.NoSuccess), run.Notice{Since: w.Success, Until: w.NoSuccess}, now)
	}
}
