package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// adjust carries out a request to pause, resume, skip or mute.
func (dt *dueTimes) adjust(j *store.Job, r *run.Request, now time.Time) {
	// The request may have waited for a scheduler. An earlier pause may have ended before it was sent.
	sent := instant.Earliest(r.At, now)
	dt.endTimedPause(j, sent, now)
	switch {
	case r.Type == run.RequestResume:
		dt.resume(j, r.At, now)
		dt.store.Clock(j).NoteResume()
	case r.Type == run.RequestPause:
		was := dt.store.Health(j).Pause()
		j.State.Adjust(r)
		dt.store.Health(j).Changed(j.Def, was, sent)
		dt.runs.RecallAll(j, run.ReasonPaused, now)
		dt.runs.Admit(j, now) // a resume may follow in this Step
	case r.Type == run.RequestSkip:
		dt.skipEarlierRequest(j, sent, now)
		j.State.Adjust(r)
		dt.recallSkipped(j, now)
		dt.endSkipped(j, now)
	case r.Until.IsZero():
		dt.endMute(j, now)
	default:
		j.State.Adjust(r)
	}
}

// resume ends the pause of j. It still skips the due times up to lastPaused.
func (dt *dueTimes) resume(j *store.Job, lastPaused, now time.Time) {
	dt.store.Write(j)
	was := dt.store.Health(j).Pause()
	if j.Paused() && lastPaused.Before(now) {
		dt.decidePast(j, lastPaused, false, now)
	}
	j.State.SetPaused(false)
	dt.store.Health(j).Changed(j.Def, was, now)
}

// endTimedPause resumes j if its pause has ended by at. A due time at the very end of the pause runs.
func (dt *dueTimes) endTimedPause(j *store.Job, at, now time.Time) {
	until := j.State.Adjustments.PausedUntil
	if j.Def != nil && !until.IsZero() && !at.Before(until) {
		dt.resume(j, until.Add(-time.Nanosecond), now)
	}
}

// endExpiredAdjustments ends the named holds, the pause and the mute of j if they were over at an instant. It comes before the job's
// other inputs: after an outage, a failure must not count as one during the pause. j may be nil.
func (dt *dueTimes) endExpiredAdjustments(j *store.Job, at, now time.Time) {
	unpacked := j != nil && j.State != nil // a packed state has none of them
	if !unpacked || !dt.store.Loaded || !dt.store.Decides(j) {
		return
	}
	released := j.State.ReleaseExpired(at, now)
	if released {
		dt.store.Write(j)
	}
	dt.endTimedPause(j, at, now)
	if !at.Before(j.State.Adjustments.MutedUntil) {
		dt.endMute(j, now)
	}
}

func (dt *dueTimes) endMute(j *store.Job, now time.Time) {
	if j.State.Adjustments.Muted() {
		j.State.Adjustments.MutedUntil = time.Time{}
		dt.store.Write(j)
		dt.store.Notify(j, dt.store.Notices(j).MuteEnded(now))
	}
}

// skipEarlierRequest skips the due time of an earlier request if that had passed when another one was
// sent, because a job remembers only one. Both may have waited for a scheduler, or jitter may have put
// off the run.
func (dt *dueTimes) skipEarlierRequest(j *store.Job, sent, now time.Time) {
	skip := j.State.Adjustments.Skip
	if skip.IsZero() || !skip.Before(sent) {
		return
	}
	dt.decidePast(j, skip, false, now)
	dt.runs.Admit(j, now)
	dt.endSkipped(j, now)
}

// endSkipped ends the run of the due time to skip if that has passed. Its jitter may put it off for hours.
func (dt *dueTimes) endSkipped(j *store.Job, now time.Time) {
	if j.State.Adjustments.Skip.After(now) {
		return
	}
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return skipsRun(j, a, now) && a.Phase.InShard() }) {
		dt.runs.EndUnstarted(j, j.State.Find(id), run.ReasonSkipRequested, now)
	}
}

// recallSkipped takes back the run of the due time to skip, if it is staged.
func (dt *dueTimes) recallSkipped(j *store.Job, now time.Time) {
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return skipsRun(j, a, now) && !a.Phase.InShard() }) {
		dt.runs.Recall(j, j.State.Find(id), run.ReasonSkipRequested, now)
	}
}

func skipsRun(j *store.Job, a *jobstate.Active, now time.Time) bool {
	return a.Due.Equal(j.State.Adjustments.Skip) && runs.Affects(j, run.ReasonPaused, a, now)
}

// skipEndsAt returns from when j may forget the due time to skip. It is zero while a decision or a
// run of that due time still needs it.
func skipEndsAt(j *store.Job) time.Time {
	skip := j.State.Adjustments.Skip
	next, hasNext := j.Next()
	undecided := hasNext && !next.After(skip)
	id := run.NewID(j.Name, skip, "")
	unfinished := j.State.Find(id) != nil || j.State.Defers(id) || j.State.Links.FindWaiting(id) != nil
	if undecided || unfinished {
		return time.Time{}
	}
	return skip
}

// nextAdjustmentEnd returns when the first hold, pause, skip or mute of j ends, or zero.
func nextAdjustmentEnd(j *store.Job) (end time.Time) {
	if j.Def == nil {
		return end
	}
	if h := &j.State.Adjustments; !h.IsZero() {
		end = instant.Sooner(instant.Sooner(h.PausedUntil, h.MutedUntil), skipEndsAt(j))
	}
	for i := range j.State.Held {
		end = instant.Sooner(end, j.State.Held[i].Until)
	}
	return end
}

// endSkip forgets the due time to skip once it is skipped.
func (dt *dueTimes) endSkip(j *store.Job, now time.Time) {
	if j.State.Adjustments.Skip.IsZero() {
		return
	}
	// After its events have expired, the job is about to report the due times that have passed. That must leave this one out.
	if w := j.State.Watch; w != nil && w.Unknown != nil {
		return
	}
	if at := skipEndsAt(j); !at.IsZero() && !now.Before(at) {
		j.State.Adjustments.Skip = time.Time{}
		dt.store.Write(j)
	}
}
