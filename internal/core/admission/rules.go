package admission

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// ownRules asks the rules that need no other run. Start means that none of them objects.
func (p *pass) ownRules(r *Run) Decision {
	switch {
	case !r.Phase.InShard():
		return Decision{}
	case r.Phase == phase.Offered:
		return p.awaitPauseOrBlackout(r)
	case r.Phase.LacksNeeds() && p.pause(r) == Skip && r.Stop == "": // with Stop, it only asks whether its due time counts
		return skip(p.pauseReason(r))
	case !r.NeedsAsked.IsZero() && p.expectsAnswer(r):
		return waitUntil(run.ReasonNeeds, r.answerOverdue())
	case r.Phase.LacksNeeds():
		return wait(run.ReasonNeeds)
	}
	if reason := cmp.Or(r.Stop, p.whyExcluded(r)); reason != "" {
		return skip(reason)
	}
	switch {
	case p.pause(r) == Skip && p.now.Before(r.Planned): // the job may be resumed before then
		return waitUntil("", r.Planned)
	case p.pause(r) == Skip:
		return skip(p.pauseReason(r))
	case p.lacksNeeds(r):
		return wait(run.ReasonNeeds)
	}
	if reason := p.whyTooLate(r); reason != "" {
		return skip(reason)
	}
	return p.awaitPauseOrBlackout(r)
}

// awaitPauseOrBlackout lets r wait for the end of a pause or a blackout. A parent leaves that to its children.
func (p *pass) awaitPauseOrBlackout(r *Run) Decision {
	if r.Retry || r.FansOut {
		return Decision{}
	}
	return p.PauseOrBlackout(r.Origin, instant.Latest(p.now, r.Planned))
}

// PauseOrBlackout returns the Wait of a first attempt that would start during a blackout or a pause, or else a Start.
func (j *Job) PauseOrBlackout(o Origin, start time.Time) Decision {
	if reason, until := j.Except.Blackout(start); reason != "" && o.Rights().Blackout {
		return waitUntil(run.Reason(reason), until)
	}
	if j.Paused && o.Rights().Pause == Wait {
		return wait(run.ReasonPaused)
	}
	return Decision{}
}

// pause returns what the job's pause does to r.
func (p *pass) pause(r *Run) Verb {
	paused := p.Paused
	if r.rights.Pause == Skip {
		skipRequested := !p.Skip.IsZero() && r.Due.Equal(p.Skip)
		paused = skipRequested || p.pausedAt(r.Due)
	}
	if !paused || r.Retry {
		return Start
	}
	return r.rights.Pause
}

func (j *Job) pausedAt(due time.Time) bool {
	ended := !j.PausedUntil.IsZero() && !due.Before(j.PausedUntil)
	return j.Paused && !ended
}

// pauseReason returns the reason of a run for which pause returns Skip.
func (p *pass) pauseReason(r *Run) run.Reason {
	if p.pausedAt(r.Due) {
		return run.ReasonPaused
	}
	return run.ReasonSkipRequested
}

// whyExcluded returns the calendar or the blackout that excludes the due time of r, or "".
func (p *pass) whyExcluded(r *Run) run.Reason {
	ofBackfill := r.rights.Last // the calendars of that time have chosen its due times
	if !r.rights.Calendar || r.Retry || ofBackfill {
		return ""
	}
	return run.Reason(p.Except.Reason(r.Due))
}

// lacksNeeds reports whether r was ready before its job had needs.
func (p *pass) lacksNeeds(r *Run) bool { return p.Def.Waits() && !r.NeedsMet && !r.Retry && !r.Child }
