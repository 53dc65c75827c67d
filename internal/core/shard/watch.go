package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// watched reports whether the definition of j has notices.
func (j *shardJob) watched() bool { return j.def != nil && len(j.def.Notify) > 0 }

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
		j.st.Watch.Since = now.UTC()
		s.write(j)
	case j.def.ExpectSuccessWithin > 0 && !j.paused() && j.st.Watch.FindIncident(job.WhenNoSuccess) != nil:
		w := j.st.Watch
		s.notifyUntold(j, job.WhenNoSuccess, keyOf(w.NoSuccess), run.Notice{Since: w.Success, Until: w.NoSuccess}, now)
	}
}
