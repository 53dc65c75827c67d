package shard

import (
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// notifyPaused tells the targets of failures that pause_after_failures has paused j. That includes the rules
// that wait for more failures in a row, because there will be none.
func (s *Shard) notifyPaused(j *shardJob, key string, now time.Time) {
	n := j.lastFailure()
	n.When, n.To, n.Count = run.WhenPaused, j.targetsOfFailure(math.MaxInt), j.st.Holds.PausedAfterFailures
	s.raise(j, job.WhenFailing, n, key, now)
}

// endMute ends the mute of j, and tells its targets what is still wrong.
func (s *Shard) endMute(j *shardJob, now time.Time) {
	if !j.st.Holds.Muted() {
		return
	}
	key := "unmuted " + keyOf(now)
	j.st.Holds.MutedUntil = time.Time{}
	s.write(j)
	if !j.watched() || j.st.Watch == nil {
		return
	}

	s.notifyStillNoSuccess(j, now)
	switch failures := j.st.Watch.Failures; {
	case failures == 0:
	case j.st.Holds.PausedAfterFailures > 0:
		s.notifyPaused(j, key, now)
	default:
		n := j.lastFailure()
		n.When, n.To, n.AfterMute = job.WhenFailing, j.targetsOfFailure(failures), true
		s.raise(j, job.WhenFailing, n, key, now)
	}
}

// lastFailure returns a notice about the latest of the failures in a row.
func (j *shardJob) lastFailure() run.Notice {
	n := run.Notice{Count: j.st.Watch.Failures, State: run.StateDead}
	for _, r := range slices.Backward(j.st.Recent) {
		if r.State == run.StateDead {
			n.Run, n.Due, n.Attempt = r.ID, r.Due.UTC(), r.Attempts
			break
		}
	}
	return n
}
