package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// maxThrottles limits the throttles in a job's state. There is one for each occasion of each rule.
const maxThrottles = job.MaxNotify * 10

// throttle reports whether a rule's `every` allows a notice for this occasion now, and records the answer in the rule's
// throttle. If it does, suppressed is how many notices were held back since the last one. A muted notice is not
// recorded, or it would hold back the first one that somebody gets.
func (s *sender) throttle(rule int, when job.When) (suppressed int, allowed bool) {
	w, r := s.State.Watch, &s.Def.Notify[rule]
	if r.Every == 0 || s.muted() || !slices.Contains(r.When, when) {
		return 0, true
	}
	s.StateChanged = true
	last := s.findThrottle(rule, when)
	if last == nil {
		w.Throttles = append(w.Throttles, jobstate.Throttle{Rule: rule, When: when, At: s.now.UTC()})
		w.Throttles = slices.Delete(w.Throttles, 0, max(0, len(w.Throttles)-maxThrottles))
		return 0, true
	}
	if s.throttled(last) {
		last.Count++
		return 0, false
	}
	suppressed = last.Count
	last.At, last.Count = s.now.UTC(), 0
	return suppressed, true
}

// findThrottle returns the record of when a rule last sent a notice for an occasion, or nil.
func (j Job) findThrottle(rule int, when job.When) *jobstate.Throttle {
	throttles := j.State.Watch.Throttles
	for i := range throttles {
		if throttles[i].Rule == rule && throttles[i].When == when {
			return &throttles[i]
		}
	}
	return nil
}

// throttledUntil returns when the rule of t may send again.
func (j Job) throttledUntil(t *jobstate.Throttle) time.Time {
	if t.Rule >= len(j.Def.Notify) {
		return t.At
	}
	return t.At.Add(j.Def.Notify[t.Rule].Every)
}

// throttled reports whether t holds notices back at the moment. It does not after the clock was set back to before its
// last notice, because the wait could then be far longer than `every`.
func (s *sender) throttled(t *jobstate.Throttle) bool {
	clockWasSetBack := s.now.Before(t.At)
	return s.now.Before(s.throttledUntil(t)) && !clockWasSetBack
}

// throttleOf returns the throttle that has held back a notice about c from the targets of a rule, or nil. A rule can
// have one for failed and one for failing, and the older one is returned.
func (j Job) throttleOf(rule int, c *health.Condition) (found *jobstate.Throttle) {
	for i := range j.State.Watch.Throttles {
		t := &j.State.Watch.Throttles[i]
		fits := t.Rule == rule && incidentKind(t.When) == c.When && c.Count >= inARow(&j.Def.Notify[rule], t.When)
		endsFirst := found == nil || t.At.Before(found.At)
		if fits && t.Count > 0 && endsFirst {
			found = t
		}
	}
	return found
}
