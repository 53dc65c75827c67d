package jobstate

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Adjustments are the temporary changes to a job that are not part of its definition. The shard clears
// each field when its time has passed.
type Adjustments struct {
	PausedUntil time.Time `json:"paused_until,omitzero" doc:"When the pause ends by itself."`
	// PausedAt is only set with PausedAfterFailures. JobState.Pause has the time of a requested pause.
	PausedAfterFailures int       `json:"paused_after_failures,omitzero" bound:"count" doc:"The number of failed runs in a row that have paused the job."`
	PausedAt            time.Time `json:"paused_at,omitzero" doc:"When these failures paused the job."`

	Skip       time.Time `json:"skip,omitzero" doc:"The due time that is skipped on request."`
	MutedUntil time.Time `json:"muted_until,omitzero" doc:"Until when the job's notices are not sent."`
}

// Pause says who paused a job on request, when and why. The state keeps that, because a pause may last longer than the
// audit log keeps its records.
type Pause struct {
	run.PauseNote
	// Since is from when due times are skipped. Pausing the job again replaces the note, but keeps Since.
	Since time.Time `json:"since"`
}

// IsZero reports whether there are no adjustments.
func (a Adjustments) IsZero() bool { return a == Adjustments{} }

// Muted reports whether the job's notices are muted.
func (a Adjustments) Muted() bool { return !a.MutedUntil.IsZero() }

// SetPaused pauses the job until further notice, or resumes it. Either way it forgets the note and the end of an
// earlier pause, and keeps a skip and a mute.
func (st *JobState) SetPaused(paused bool) {
	st.Paused, st.Pause = paused, nil
	st.Adjustments = Adjustments{Skip: st.Adjustments.Skip, MutedUntil: st.Adjustments.MutedUntil}
}

// PausedSince returns when the job was paused by a request or by failures. It is zero if that is not known.
func (st *JobState) PausedSince() time.Time {
	if st.Paused && st.Pause != nil {
		return st.Pause.Since
	}
	return st.Adjustments.PausedAt
}

// PausedThrough reports whether the job is paused, and will still be at the given time unless somebody resumes it.
func (st *JobState) PausedThrough(at time.Time) bool {
	until := st.Adjustments.PausedUntil
	ended := !until.IsZero() && !at.Before(until)
	return st.Paused && !ended
}

// Adjust applies a request to pause, resume, hold, release, skip or mute the job. Applying one twice does no harm. It
// ignores other requests.
func (st *JobState) Adjust(r *run.Request) {
	switch r.Type {
	case run.RequestPause:
		if r.KeepLonger && !r.Until.IsZero() && st.PausedThrough(r.Until) {
			return
		}
		pause := &Pause{PauseNote: r.Note, Since: cmp.Or(st.PausedSince(), r.At.UTC())}
		if pause.At.IsZero() {
			pause.By, pause.At = r.By, r.At.UTC()
		}
		st.SetPaused(true)
		st.Pause, st.Adjustments.PausedUntil = pause, r.Until.UTC()
	case run.RequestHold:
		st.addHold(r)
	case run.RequestRelease:
		st.Release(r.Hold, r.At)
	case run.RequestResume:
		st.SetPaused(false)
	case run.RequestSkip:
		st.Adjustments.Skip = r.Due.UTC()
	case run.RequestMute:
		if r.KeepLonger && !r.Until.IsZero() && st.Adjustments.MutedUntil.After(r.Until) {
			return
		}
		st.Adjustments.MutedUntil = r.Until.UTC()
	case run.RequestRun, run.RequestCancel, run.RequestRequeue, run.RequestReplay, run.RequestDiscard, run.RequestMarkSucceeded, run.RequestBackfill,
		run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel, run.RequestRemoveHost, run.RequestTimer, run.RequestDrain, run.RequestAcceptClock:
	}
}
