package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// wrongClock is how far ahead due times are decided only by a scheduler with a wrong
// clock. If that was a release up to 0.8, the job would stand still for as long. Resuming it corrects that.
const wrongClock = 24 * time.Hour

// paused reports whether the job is paused.
func (j *shardJob) paused() bool { return j.st.Paused || j.def.Paused }

// pausedAt reports whether the job is paused, and that does not end before a due time.
func (j *shardJob) pausedAt(due time.Time) bool { return j.def.Paused || j.st.PausedThrough(due) }

// pausedUntil returns when the job resumes by itself, or zero.
func (j *shardJob) pausedUntil() time.Time {
	if j.def.Paused {
		return time.Time{}
	}
	return j.st.Holds.PausedUntil
}

// requestHold carries out a request to pause, resume, skip or mute.
func (s *Shard) requestHold(j *shardJob, r *run.Request, now time.Time) {
	// The request may have waited for a scheduler. An earlier pause may have ended before it was sent.
	sent := instant.Earliest(r.At, now)
	s.endTimedPause(j, sent, now)
	switch {
	case r.Type == run.RequestResume:
		s.resume(j, r.At, now)
	case r.Type == run.RequestPause:
		was := s.health(j).Pause()
		j.st.ApplyHold(r)
		s.health(j).Changed(j.def, was, sent)
		s.recallAll(j, run.ReasonPaused, now)
		s.admit(j, now) // a resume may follow in this Step
	case r.Type == run.RequestSkip:
		s.skipEarlierRequest(j, sent, now)
		j.st.ApplyHold(r)
		s.recallSkipped(j, now)
		s.endSkipped(j, now)
	case r.Until.IsZero():
		s.endMute(j, now)
	default:
		j.st.ApplyHold(r)
	}
}

// resume ends the pause of j. It still skips the due times up to lastPaused.
func (s *Shard) resume(j *shardJob, lastPaused, now time.Time) {
	s.write(j)
	was := s.health(j).Pause()
	if j.paused() && lastPaused.Before(now) {
		s.decidePast(j, lastPaused, now)
	}
	j.st.SetPaused(false)
	knowsEarlyRuns := !j.st.Clock.Reached.IsZero() || j.rewindsAt(now).Equal(now)
	if j.st.Through.Sub(now) > wrongClock && !knowsEarlyRuns {
		j.st.Through, j.st.Floor, j.st.Clock = now.UTC(), time.Time{}, jobstate.Clock{}
	}
	s.health(j).Changed(j.def, was, now)
}

// endTimedPause resumes j if its pause has ended by at. A due time at the very end of the pause runs.
func (s *Shard) endTimedPause(j *shardJob, at, now time.Time) {
	until := j.st.Holds.PausedUntil
	if j.def != nil && !until.IsZero() && !at.Before(until) {
		s.resume(j, until.Add(-time.Nanosecond), now)
	}
}

// endExpiredHolds ends the pause and the mute of j if they were over at an instant. It comes before the job's
// other inputs: after an outage, a failure must not count as one during the pause. j may be nil.
func (s *Shard) endExpiredHolds(j *shardJob, at, now time.Time) {
	hasHolds := j != nil && j.st != nil && !j.st.Holds.IsZero() // a packed state has none
	if !hasHolds || !s.loaded || !s.decides(j) {
		return
	}
	s.endTimedPause(j, at, now)
	if !at.Before(j.st.Holds.MutedUntil) {
		s.endMute(j, now)
	}
}

func (s *Shard) endMute(j *shardJob, now time.Time) {
	if j.st.Holds.Muted() {
		j.st.Holds.MutedUntil = time.Time{}
		s.write(j)
		s.notify(j, s.notices(j).MuteEnded(now))
	}
}

// pauseAfterFailures pauses j if its latest failure is one too many.
func (s *Shard) pauseAfterFailures(j *shardJob, outcome *run.Outcome, now time.Time) {
	if j.def == nil || j.st.Watch == nil {
		return
	}
	limit, failures := j.def.PauseAfterFailures, j.st.Watch.Failures-j.st.Watch.FailuresBeforeResume
	staysPaused := j.paused() && j.pausedUntil().IsZero()
	if limit == 0 || staysPaused || failures < limit {
		return
	}
	s.write(j)
	was := s.health(j).Pause()
	j.st.SetPaused(true)
	j.st.Holds.PausedAfterFailures, j.st.Holds.PausedAt = failures, now.UTC()
	s.health(j).Changed(j.def, was, now)
	s.recallAll(j, run.ReasonPaused, now)
	paused := s.health(j).FailurePause()
	paused.Outcome = outcome // it may be the only notice that a target gets
	s.notify(j, s.notices(j).Began(paused, now))
}

// skipEarlierRequest skips the due time of an earlier request if that had passed when another one was
// sent, because a job remembers only one. Both may have waited for a scheduler, or jitter may have put
// off the run.
func (s *Shard) skipEarlierRequest(j *shardJob, sent, now time.Time) {
	skip := j.st.Holds.Skip
	if skip.IsZero() || !skip.Before(sent) {
		return
	}
	s.decidePast(j, skip, now)
	s.admit(j, now)
	s.endSkipped(j, now)
}

// endSkipped ends the run of the due time to skip if that has passed. Its jitter may put it off for hours.
func (s *Shard) endSkipped(j *shardJob, now time.Time) {
	if j.st.Holds.Skip.After(now) {
		return
	}
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return j.skipsRun(a, now) && a.Phase.InShard() }) {
		s.endUnstarted(j, j.st.Find(id), run.ReasonSkipRequested, now)
	}
}

// recallSkipped takes back the run of the due time to skip, if it is staged.
func (s *Shard) recallSkipped(j *shardJob, now time.Time) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return j.skipsRun(a, now) && !a.Phase.InShard() }) {
		s.recall(j, j.st.Find(id), run.ReasonSkipRequested, now)
	}
}

func (j *shardJob) skipsRun(a *jobstate.Active, now time.Time) bool {
	return a.Due.Equal(j.st.Holds.Skip) && j.affects(run.ReasonPaused, a, now)
}

// skipEndsAt returns from when j may forget the due time to skip. It is zero while a decision or a
// run of that due time still needs it.
func (j *shardJob) skipEndsAt() time.Time {
	skip := j.st.Holds.Skip
	next, hasNext := j.next()
	undecided := hasNext && !next.After(skip)
	id := run.NewID(j.name, skip, "")
	unfinished := j.st.Find(id) != nil || j.st.Defers(id) || j.st.Links.FindWaiting(id) != nil
	if undecided || unfinished {
		return time.Time{}
	}
	return skip
}

// nextHoldEnd returns when the first hold of j ends, or zero.
func (j *shardJob) nextHoldEnd() time.Time {
	h := &j.st.Holds
	if j.def == nil || h.IsZero() {
		return time.Time{}
	}
	return instant.Sooner(instant.Sooner(h.PausedUntil, h.MutedUntil), j.skipEndsAt())
}

// endSkip forgets the due time to skip once it is skipped.
func (s *Shard) endSkip(j *shardJob, now time.Time) {
	if j.st.Holds.Skip.IsZero() {
		return
	}
	if at := j.skipEndsAt(); !at.IsZero() && !now.Before(at) {
		j.st.Holds.Skip = time.Time{}
		s.write(j)
	}
}
