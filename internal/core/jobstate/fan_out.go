package jobstate

import (
	"cmp"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// FanOut is what a parent knows of its children. It is replaced and never changed in place.
type FanOut struct {
	// Left is the number of unfinished children, and Results counts the others.
	Left    int             `json:"left" bound:"small"`
	Results run.HostResults `json:"results"`
	// Reason is that of the first child that was stopped, or else of the first that did not start.
	Reason string `json:"reason,omitempty" bound:"maxText"`
	// Cause says why the first host failed, and FailedAt when. Notified says that the notice of the
	// failure has not waited for the last host.
	Cause    string    `json:"cause,omitempty" bound:"maxText"`
	FailedAt time.Time `json:"failed_at,omitzero"`
	Notified bool      `json:"notified,omitzero"`
	// NewFailure says that a host has failed on which the job was not failing. Cause is then that of the first such host.
	NewFailure bool `json:"new_failure,omitzero"`
	// EndedAt is when the last child ended that has run.
	EndedAt time.Time `json:"ended_at,omitzero"`
	// Held is for how long no child ran because of holds, up to HeldUntil.
	Held      time.Duration `json:"held_ms,omitzero" bound:"count"`
	HeldUntil time.Time     `json:"held_until,omitzero"`
}

// stopDurations is called when an obstacle ends that has lasted since an instant. The time in which a parent
// had no running child because of it does not count as its duration.
func (st *JobState) stopDurations(since, now time.Time) {
	for i := range st.Active {
		parent := &st.Active[i]
		if parent.FanOut == nil || st.WatchedPart(parent, (*Active).HasStarted) != nil {
			continue
		}
		f := *parent.FanOut
		idleSince := instant.Latest(parent.Started, f.EndedAt)
		from := instant.Latest(idleSince, instant.Latest(since, f.HeldUntil))
		if now.After(from) {
			f.Held, f.HeldUntil = f.Held+now.Sub(from).Truncate(time.Millisecond), now.UTC()
			parent.FanOut = &f
		}
	}
}

// HeldBeforeEnd returns the part of Held that lies before EndedAt. If no host has run after a hold, that hold is no part of the run.
func (f *FanOut) HeldBeforeEnd() time.Duration {
	afterEnd := max(f.HeldUntil.Sub(f.EndedAt), 0)
	return max(f.Held-afterEnd, 0).Truncate(time.Millisecond)
}

// WatchedPart returns the run whose delay counts as that of a. For a parent, that is the child that has
// fitted for longest. It returns nil for a child, so that a due time has one notice.
func (st *JobState) WatchedPart(a *Active, fits func(*Active) bool) (part *Active) {
	if a.FanOut == nil {
		if a.IsChild() || !fits(a) {
			return nil
		}
		return a
	}
	for i := range st.Active {
		if c := &st.Active[i]; c.Parent == a.ID && fits(c) && (part == nil || instant.Latest(c.NotBefore, c.Started).Before(instant.Latest(part.NotBefore, part.Started))) {
			part = c
		}
	}
	return part
}

// IsChild reports whether a is the part of a run on one host.
func (a *Active) IsChild() bool { return a.Parent != "" }

// Root returns the run that has the settings and the backfill of a: its parent, or a itself.
func (st *JobState) Root(a *Active) *Active {
	if a.IsChild() {
		return cmp.Or(st.Find(a.Parent), a)
	}
	return a
}

// RequestedHosts returns the hosts to which the request of a has limited it.
func (a *Active) RequestedHosts() []string {
	if a.Override == nil {
		return nil
	}
	return a.Override.Hosts
}

// countChild adds the result of a child to its parent. One that was waiting for its host counts as
// missed, whatever has ended it.
func (st *JobState) countChild(a *Active, sum Summary, reason string) {
	parent := st.Root(a)
	if parent.FanOut == nil {
		return
	}
	f := *parent.FanOut
	parent.FanOut = &f
	f.Left--
	if !a.Started.IsZero() {
		f.Results.Late = max(f.Results.Late, min(a.Started.Sub(a.NotBefore), job.MaxDuration).Truncate(time.Millisecond), time.Millisecond)
	}
	bare := run.BareReason(reason)
	skippedByAccident := sum.State == run.StateSkipped && bare != run.ReasonStopped && OccasionOfSkip(reason) != ""
	switch {
	case sum.State == run.StateSucceeded:
		f.Results.Succeeded++
		f.EndedAt = instant.Latest(f.EndedAt, sum.EndedAt)
	case sum.State == run.StateDead:
		f.Results.Failed.Add(a.Host)
		f.EndedAt, f.FailedAt = instant.Latest(f.EndedAt, sum.EndedAt), cmp.Or(f.FailedAt, sum.EndedAt)
	case bare == run.ReasonHostRemoved && st.Roster.Find(a.Host) != nil: // one that an edit has dropped is missed
		f.Reason = cmp.Or(f.Reason, reason)
	case st.awaitsHost(a), skippedByAccident:
		f.Results.Missed.Add(a.Host)
		f.Reason = cmp.Or(f.Reason, bare)
	default:
		if f.Results.Cancelled.Add(a.Host); f.Results.Cancelled.Count == 1 {
			f.Reason = reason
		}
	}
}

// awaitsHost reports whether the first attempt of a child lacks its host. During a blackout, its reason does not say so.
func (st *JobState) awaitsHost(a *Active) bool {
	h := st.Roster.Find(a.Host)
	downInBlackout := a.Reason.Is(run.ReasonBlackout) && h != nil && !h.Down.IsZero()
	lacksHost := a.Reason.IsObstacle() || downInBlackout
	return a.Attempt == 1 && lacksHost
}

// Status counts the hosts that have succeeded, as in "2/3 hosts".
func (f *FanOut) Status() string {
	return fmt.Sprintf("%d/%d hosts", f.Results.Succeeded, f.Results.Total()+f.Left)
}

// Excluded reports whether a due time that is skipped for this reason does not count as one.
func Excluded(reason string) bool {
	return run.Reason(reason).Is(run.ReasonCalendar, run.ReasonBlackout, run.ReasonUpstreamNotDue)
}

// OccasionOfSkip returns the occasion for a notice about a due time that was
// skipped for this reason, or "" if the skip was intended.
func OccasionOfSkip(reason string) job.When {
	switch run.BareReason(reason) {
	case run.ReasonOverlap, run.ReasonQueueFull, run.ReasonReplaced:
		return job.WhenSkipped
	case run.ReasonPaused, run.ReasonEdited, run.ReasonDeleted, run.ReasonCancelled, run.ReasonUpstreamSkipped, run.ReasonUpstreamSucceeded:
		return ""
	}
	if Excluded(reason) {
		return ""
	}
	return job.WhenMissed
}
