package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// NamedHold keeps all commands of a job from starting. Unlike during a pause, runs wait instead of being skipped.
type NamedHold struct {
	Name   string    `json:"name" bound:"run.MaxHoldName"`
	By     string    `json:"by,omitempty" bound:"maxWho"`
	Reason string    `json:"reason,omitempty" bound:"run.MaxPauseReason"`
	Since  time.Time `json:"since" clock:"limit"`
	Until  time.Time `json:"until,omitzero" clock:"keep" doc:"When the hold ends by itself."`

	Lost      int       `json:"lost,omitzero" bound:"count" doc:"The number of due times that catch_up or a deadline has given up during the hold."`
	FirstLost time.Time `json:"first_lost,omitzero" clock:"limit"`
	LastLost  time.Time `json:"last_lost,omitzero" clock:"limit"`

	Late time.Duration `json:"late_ms,omitzero" doc:"The late_after of the last notice about the hold."`
}

// IsHeld reports whether the job has a named hold.
func (st *JobState) IsHeld() bool { return len(st.Held) > 0 }

// Obstacle returns what keeps all runs of the job from starting, or zero. It names the oldest hold.
func (st *JobState) Obstacle() run.Obstacle {
	if !st.IsHeld() {
		return run.Obstacle{}
	}
	return st.Held[0].Why().Obstacle()
}

// Why returns the reason of a run that waits for h.
func (h *NamedHold) Why() run.Reason { return run.Reason(run.Detailed(run.ReasonHeld, h.Name)) }

// Outlasts reports whether h ends later than until. A zero time means no end, both in h and in until.
func (h *NamedHold) Outlasts(until time.Time) bool {
	endsLater := h.Until.IsZero() || h.Until.After(until)
	return endsLater && !until.IsZero()
}

// HoldNames returns the names of the job's holds, oldest first.
func (st *JobState) HoldNames() (names []string) {
	for i := range st.Held {
		names = append(names, st.Held[i].Name)
	}
	return names
}

// FindHold returns the hold of that name, or nil.
func (st *JobState) FindHold(name string) *NamedHold {
	for i := range st.Held {
		if st.Held[i].Name == name {
			return &st.Held[i]
		}
	}
	return nil
}

// HasRoomForHold reports whether the job has a hold of that name, or can get another.
func (st *JobState) HasRoomForHold(name string) bool {
	return len(st.Held) < run.MaxHolds || st.FindHold(name) != nil
}

// addHold begins the hold that r asks for, if there is room. If the job has a hold of that name already, as when a
// deployment is repeated, only its end and its reason change.
func (st *JobState) addHold(r *run.Request) {
	if h := st.FindHold(r.Hold); h != nil {
		h.Reason = cmp.Or(r.Note.Reason, h.Reason)
		if !r.KeepLonger || !h.Outlasts(r.Until) {
			h.Until = r.Until.UTC()
		}
	} else if st.HasRoomForHold(r.Hold) {
		st.Held = append(st.Held, NamedHold{Name: r.Hold, By: r.By, Reason: r.Note.Reason, Since: r.At.UTC(), Until: r.Until.UTC()})
	}
}

// Release ends the hold of that name, if there is one.
func (st *JobState) Release(name string, now time.Time) {
	if st.FindHold(name) == nil {
		return
	}
	if st.Obstacle().StopsDuration {
		st.stopDurations(st.Held[0].Since, now)
	}
	st.Held = slices.DeleteFunc(st.Held, func(h NamedHold) bool { return h.Name == name })
	if !st.IsHeld() {
		st.Held, st.Released, st.Continued = nil, now.UTC(), now.UTC()
	}
}

// ReleaseExpired ends the holds that were over at an instant, and reports whether there were any. After an outage,
// start deadlines count from the end of the last hold, and not from the return of the scheduler.
func (st *JobState) ReleaseExpired(at, now time.Time) (released bool) {
	ended := st.Released
	for _, h := range slices.Clone(st.Held) {
		if !h.Until.IsZero() && !at.Before(h.Until) {
			st.Release(h.Name, now)
			ended, released = instant.Latest(ended, h.Until), true
		}
	}
	if released && !st.IsHeld() {
		st.Released = instant.Earliest(ended, now.UTC())
	}
	return released
}
