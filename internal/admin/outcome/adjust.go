package outcome

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// Adjustment is a request that pauses, holds, skips or mutes a job, or undoes that.
type Adjustment struct {
	Request *adjustments.Request
	Sent    *requests.Receipt
	// Before is the job before the request. Unless StateKnown, it has at most the definition.
	Before     *jobs.JobStatus
	StateKnown bool
	Now        time.Time
	// Clock writes a time for the reader.
	Clock func(time.Time) string
}

// Outcome says in one line what a pause, hold, skip or mute, or its end, has
// changed for the job, or that there was nothing to do.
func (a Adjustment) Outcome() Outcome {
	switch a.Request.Verb {
	case adjustments.Pause:
		return a.pause()
	case adjustments.Resume:
		return a.resume()
	case adjustments.Hold:
		return a.hold()
	case adjustments.Release:
		return a.release()
	case adjustments.Skip:
		return a.skip()
	case adjustments.Unskip:
		return a.unskip()
	case adjustments.Mute:
		return a.mute()
	case adjustments.Unmute:
		return a.unmute()
	}
	return newf(Refused, "there is no action %q", a.Request.Verb)
}

// HasEffect reports whether a status that was read after the request shows its change. Until then, no
// scheduler has processed the request, and a caller that waits must look again.
func (a Adjustment) HasEffect(after *jobs.JobStatus) bool {
	h, state := a.Request, after.Adjustments
	switch h.Verb {
	case adjustments.Pause:
		return after.Paused && sameSecond(state.PausedUntil, h.Until)
	case adjustments.Resume:
		return !after.Paused
	case adjustments.Hold:
		return holdOf(after, h.Name) != nil
	case adjustments.Release:
		return holdOf(after, h.Name) == nil
	case adjustments.Skip:
		return state.Skip.Equal(a.Sent.Skip) || !a.Sent.Skip.After(a.Now)
	case adjustments.Unskip:
		return !state.Skip.Equal(a.Sent.Skip)
	case adjustments.Mute:
		return sameSecond(state.MutedUntil, h.Until)
	case adjustments.Unmute:
		return !state.Muted()
	}
	return false
}

// sameSecond reports whether two times are less than a second apart. The stored end of a
// pause or a mute is less precise than the one in its request.
func sameSecond(a, b time.Time) bool { return a.Sub(b).Abs() < time.Second }

// holdOf returns the job's hold with that name, or nil if it has none.
func holdOf(j *jobs.JobStatus, name string) *jobstate.NamedHold {
	i := slices.IndexFunc(j.NamedHolds, func(h jobstate.NamedHold) bool { return h.Name == name })
	if i < 0 {
		return nil
	}
	return &j.NamedHolds[i]
}

// pause says that the job is now paused, and until when, or that it already was or keeps its own pause.
func (a Adjustment) pause() Outcome {
	name, until, j := a.Request.Job, a.Request.Until, a.Before
	pausedWithoutEnd := j.Paused && j.Adjustments.PausedUntil.IsZero()
	own := cmp.Or(j.Pause, &jobs.Pause{Until: a.Sent.Until})
	endsSooner := !a.Sent.Until.IsZero() && (until.IsZero() || a.Sent.Until.Before(until))
	switch {
	case a.Sent.Unchanged && endsSooner:
		return newf(NothingToDo, "%s keeps its own pause (%s)", name, own.Text(a.Clock))
	case a.Sent.Unchanged && !until.IsZero():
		return newf(NothingToDo, "%s keeps its longer pause (%s)", name, own.Text(a.Clock))
	case !until.IsZero():
		return newf(Done, "%s is paused until %s", name, a.Clock(until))
	case a.Sent.Unchanged, pausedWithoutEnd:
		return newf(NothingToDo, "%s was already paused", name)
	}
	return newf(Done, "%s is paused", name)
}

// resume says that the job is resumed, or why it still does not run: its definition
// pauses it, the pause has another reason, or it is held.
func (a Adjustment) resume() Outcome {
	name, j, sent := a.Request.Job, a.Before, a.Sent
	byReason := a.Request.Reason != ""
	notPaused := a.StateKnown && !j.Paused && !byReason
	held := strings.Join(sent.Held, ", ")
	switch {
	case j.Job.Job.Paused:
		return newf(NothingToDo, "%s stays paused, because it is paused in its definition (%s)", name, cmp.Or(j.Job.Job.Source, "-"))
	case notPaused && held != "":
		return newf(NothingToDo, "%s was not paused, and stays held for %s", name, held)
	case notPaused:
		return newf(NothingToDo, "%s was not paused", name)
	case sent.Unchanged && j.Paused:
		return newf(NothingToDo, "%s stays paused (%s)", name, j.Pause.Text(a.Clock))
	case sent.Unchanged && byReason:
		return newf(NothingToDo, "%s has no pause with this reason", name)
	case !sent.Until.IsZero():
		return newf(NothingToDo, "%s stays paused until %s, as it was before", name, a.Clock(sent.Until))
	case held != "":
		return newf(Done, "%s is resumed, but stays held for %s", name, held)
	}
	return newf(Done, "%s is resumed", name)
}

// hold says that the job is now held, and until when, or that it keeps a longer hold of that name.
func (a Adjustment) hold() Outcome {
	h := a.Request
	switch {
	case a.Sent.Unchanged:
		return newf(NothingToDo, "%s keeps its longer hold %s", h.Job, h.Name)
	case !h.Until.IsZero():
		return newf(Done, "%s is held for %s until %s", h.Job, h.Name, a.Clock(h.Until))
	}
	return newf(Done, "%s is held for %s", h.Job, h.Name)
}

// release says that the job's hold has ended and how many waiting runs continue, or that it had no such hold.
func (a Adjustment) release() Outcome {
	h, sent := a.Request, a.Sent
	released := newf(Done, "%s is no longer held for %s", h.Job, h.Name)
	switch {
	case sent.Unchanged:
		return newf(NothingToDo, "%s was not held for %s", h.Job, h.Name)
	case len(sent.Held) > 0, sent.Waiting == 0:
	case sent.Waiting == 1:
		released.Text += ". 1 waiting run continues now"
	default:
		released.Text += fmt.Sprintf(". %d waiting runs continue now", sent.Waiting)
	}
	return released
}

// skip says which due time the job will skip, and whether that was already requested.
func (a Adjustment) skip() Outcome {
	o := newf(Done, "%s will skip its run at %s", a.Request.Job, a.Clock(a.Sent.Skip))
	if a.StateKnown && a.Before.Adjustments.Skip.Equal(a.Sent.Skip) {
		o.Result, o.Text = NothingToDo, o.Text+", as was already requested"
	}
	return o
}

// unskip says which due time the job runs after all, or that it had no skip to undo.
func (a Adjustment) unskip() Outcome {
	if a.Sent.Skip.IsZero() {
		return newf(NothingToDo, "%s has no skip to undo", a.Request.Job)
	}
	return newf(Done, "%s will not skip its run at %s", a.Request.Job, a.Clock(a.Sent.Skip))
}

// mute says until when the job's notices are muted, or that it keeps a longer mute.
func (a Adjustment) mute() Outcome {
	if a.Sent.Unchanged {
		return newf(NothingToDo, "%s keeps its longer mute, until %s", a.Request.Job, a.Clock(a.Sent.Until))
	}
	return newf(Done, "%s is muted until %s", a.Request.Job, a.Clock(a.Request.Until))
}

// unmute says that the job's notices are sent again, or that they were not muted.
func (a Adjustment) unmute() Outcome {
	until := a.Before.Adjustments.MutedUntil
	if !until.After(a.Now) {
		return newf(NothingToDo, "%s is not muted", a.Request.Job)
	}
	return newf(Done, "%s is no longer muted. Its mute would have lasted until %s", a.Request.Job, a.Clock(until))
}
