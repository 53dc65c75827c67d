package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// maxThrottles limits their number. There is one for each occasion of each rule.
const maxThrottles = job.MaxNotify * 10

// throttle reports whether the every of a rule allows a notice now, and how many it has held back since the
// last one. A muted notice does not count, or it would hold back the first one that somebody gets.
func (s *sender) throttle(rule int, when job.When) (held int, allowed bool) {
	w, every := s.State.Watch, s.Def.Notify[rule].Every
	if every == 0 || s.mutedAt(s.now) {
		return 0, true
	}
	s.StateChanged = true
	last := s.findThrottle(rule, when)
	if last == nil {
		w.Held = append(w.Held, jobstate.Throttle{Rule: rule, When: when, At: s.now.UTC()})
		w.Held = slices.Delete(w.Held, 0, max(0, len(w.Held)-maxThrottles))
		return 0, true
	}
	tooSoon := s.now.Sub(last.At) < every && !s.now.Before(last.At)
	if tooSoon {
		last.Count++
		return 0, false
	}
	held = last.Count
	last.At, last.Count = s.now.UTC(), 0
	return held, true
}

// owes reports whether a rule has held back its latest notice for an occasion. If the
// occasion lasts, the notice must follow when the rule may send again.
func (j Job) owes(rule int, when job.When) bool {
	last := j.findThrottle(rule, when)
	return last != nil && last.Count > 0
}

func (j Job) findThrottle(rule int, when job.When) *jobstate.Throttle {
	held := j.State.Watch.Held
	for i := range held {
		if held[i].Rule == rule && held[i].When == when {
			return &held[i]
		}
	}
	return nil
}

// dropThrottles forgets what the changed rules have sent.
func (s *sender) dropThrottles(changed func(rule int) bool) {
	w := s.State.Watch
	before := len(w.Held)
	w.Held = slices.DeleteFunc(w.Held, func(t jobstate.Throttle) bool { return changed(t.Rule) })
	s.StateChanged = s.StateChanged || len(w.Held) < before
}

// heldCondition returns a condition that the every of a rule has kept from some of its targets. That happens if the
// job recovers and goes wrong again. They take it for resolved, and the next occasion may never come.
// It is the newest that holds now, or else the next that will.
func (j Job) heldCondition(t *jobstate.Throttle, now time.Time) (found condition, held bool) {
	if t.Count == 0 || t.Rule >= len(j.Def.Notify) || !t.When.Lasts() || j.mutedAt(now) {
		return found, false
	}
	rule := &j.Def.Notify[t.Rule]
	untold := without(slices.Clone(rule.To), j.told(t.When))
	if len(untold) == 0 {
		return found, false
	}
	for _, c := range j.reportedConditions(now) {
		if incidentKind(c.When) != incidentKind(t.When) {
			continue
		}
		if c.When == job.WhenFailing {
			c.When, c.likeFailures = t.When, 0
		}
		c.To = c.newTo(untold)
		if !c.wantedBy(rule) || len(c.To) == 0 {
			continue
		}
		found, held = c, true
		if !c.began.After(now) {
			break
		}
	}
	return found, held
}

// heldUntil returns when a rule must send a condition that it has held back, or zero.
func (j Job) heldUntil(t *jobstate.Throttle, now time.Time) time.Time {
	c, held := j.heldCondition(t, now)
	if !held {
		return time.Time{}
	}
	return instant.Latest(c.began, t.At.Add(j.Def.Notify[t.Rule].Every))
}

// sendHeld sends the conditions that every no longer holds back.
func (s *sender) sendHeld() {
	for i := range s.State.Watch.Held {
		t := &s.State.Watch.Held[i]
		if !s.reached(s.heldUntil(t, s.now)) {
			continue
		}
		c, _ := s.heldCondition(t, s.now)
		o := c.occasion
		o.Held = t.Count - 1 // this is the last of them
		o.key += " held " + keyOf(s.now) + " to " + o.To[0]
		t.At, t.Count = s.now.UTC(), 0
		s.raise(o)
	}
}
