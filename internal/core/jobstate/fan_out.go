package jobstate

import (
	"cmp"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// FanOut collects the results of the children of a run with `each`, one for each host. It is replaced and never changed
// in place.
type FanOut struct {
	// Left is the number of unfinished children, and Results counts the others.
	Left    int             `json:"left" bound:"small"`
	Results run.HostResults `json:"results"`
	// Reason is that of the first child that was stopped, or else of the first that did not start.
	Reason string `json:"reason,omitempty" bound:"maxText"`
	// Cause says why the first host failed, and FailedAt when.
	Cause    string    `json:"cause,omitempty" bound:"maxText"`
	FailedAt time.Time `json:"failed_at,omitzero"`
	// Notified says that the notice about the failure was sent before the last child had ended.
	Notified bool `json:"notified,omitzero"`
	// NewFailure says that a host has failed on which the job was not failing. Cause is then that of the first such host.
	NewFailure bool `json:"new_failure,omitzero"`
	// EndedAt is the latest end of a child that has succeeded or failed.
	EndedAt time.Time `json:"ended_at,omitzero"`
	// Held is for how long no child ran because the job was held. HeldUntil is when the last such period ended.
	Held      time.Duration `json:"held_ms,omitzero" bound:"count"`
	HeldUntil time.Time     `json:"held_until,omitzero"`
}

// stopDurations is called when a hold ends that began at since. For each parent without a running child, it adds the
// idle time to FanOut.Held, so that the hold does not count as part of the run's duration.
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

// HeldBeforeEnd returns the part of Held that lies before EndedAt, which is to be subtracted from the run's duration. A
// hold after which no child has run is not part of that duration in the first place.
func (f *FanOut) HeldBeforeEnd() time.Duration {
	afterEnd := max(f.HeldUntil.Sub(f.EndedAt), 0)
	return max(f.Held-afterEnd, 0).Truncate(time.Millisecond)
}

// WatchedPart returns the run that stands for a in a check such as whether it is late, or nil if none satisfies fits.
// An ordinary run stands for itself. For a parent, it is the child that has been waiting or running for longest among
// those that satisfy fits. For a child it is nil, so that a due time causes only one notice.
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

// IsChild reports whether a belongs to a run with `each`, and runs on one of its hosts.
func (a *Active) IsChild() bool { return a.Parent != "" }

// Root returns the run that has the settings and the backfill of a: its parent, or a itself.
func (st *JobState) Root(a *Active) *Active {
	if a.IsChild() {
		return cmp.Or(st.Find(a.Parent), a)
	}
	return a
}

// RequestedHosts returns the hosts that the request for a has named, or nil if it is to run on all hosts.
func (a *Active) RequestedHosts() []string {
	if a.Override == nil {
		return nil
	}
	return a.Override.Hosts
}

// countChild adds the result of a child that has ended to its parent. A child that was still waiting for its host
// counts as missed, whatever has ended it.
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

// awaitsHost reports whether a child's first attempt waits because its host cannot take it. During a blackout or
// a hold, the child's reason names that instead, so the roster is asked whether the host is down.
func (st *JobState) awaitsHost(a *Active) bool {
	h := st.Roster.Find(a.Host)
	down := h != nil && !h.Down.IsZero()
	jobWaits := a.Reason.Is(run.ReasonBlackout) || a.Reason.Obstacle().OfJob()
	downDuringWait := jobWaits && down
	lacksHost := a.Reason.LacksWorker() || downDuringWait
	return a.Attempt == 1 && lacksHost
}

// Status counts the hosts that have succeeded, as in "2/3 hosts".
func (f *FanOut) Status() string {
	return fmt.Sprintf("%d/%d hosts", f.Results.Succeeded, f.Results.Total()+f.Left)
}

// Excluded reports whether a skip with this reason means that the job was never meant to run at that time, as on a
// holiday of its calendar.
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
