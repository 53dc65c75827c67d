package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// applyNewRules follows an edit. The rules that it has changed may have other targets, who know of nothing yet.
func (s *sender) applyNewRules(old *job.Job) {
	var oldRules []job.Notify
	if old != nil {
		oldRules = old.Notify
	}
	isNew := func(rule int) bool {
		existed := rule < len(oldRules) && rule < len(s.Def.Notify)
		return !existed || !oldRules[rule].Equal(&s.Def.Notify[rule])
	}
	s.dropThrottles(isNew)
	sameRules := slices.EqualFunc(oldRules, s.Def.Notify, func(a, b job.Notify) bool { return a.Equal(&b) })
	if sameRules || s.mutedAt(s.now) {
		return
	}
	s.watchRemainingHosts()
	sent := sentKinds{}
	for _, c := range s.conditions(s.now) {
		if c.When == job.WhenFailing || c.When == job.WhenSkipped {
			continue // the next failure or skip tells them, with its cause
		}
		c.To = s.targetsIn(isNew, &c.occasion)
		s.repeat(c, "edited", sent)
	}
}

// sendConditionsAfterMute tells the targets what is still wrong, whatever every says.
func (s *sender) sendConditionsAfterMute(until time.Time) {
	s.watchRemainingHosts()
	failedAfterMute := s.failedSince(until) // an outage has delayed this, and that failure was not muted
	sent := sentKinds{}
	for _, c := range s.conditions(s.now) {
		c.To = s.targetsOf(&c.occasion)
		c.AfterMute = c.When == job.WhenFailing
		if c.alwaysRepeated && !failedAfterMute {
			c.key = s.keyOfRepeat(&c, "unmuted")
			s.raise(c.occasion)
			continue
		}
		s.repeat(c, "unmuted", sent)
	}
}

// sentKinds has the targets of the notices that one mute or edit has caused. Each gets at most one of a kind.
type sentKinds map[job.When][]string

// repeat sends c to those of its targets that have missed it.
func (s *sender) repeat(c condition, cause string, sent sentKinds) {
	c.knownTo = s.toldOf(&c.occasion)
	c.To = without(c.newTo(c.To), sent[c.When])
	if len(c.To) == 0 {
		return
	}
	sent[c.When] = append(sent[c.When], c.To...)
	c.key = s.keyOfRepeat(&c, cause) + " to " + c.To[0]
	s.raise(c.occasion)
}

// keyOfRepeat returns a key that no earlier notice about c has had.
func (s *sender) keyOfRepeat(c *condition, cause string) string {
	if c.alwaysRepeated {
		return cause + " " + keyOf(s.now)
	}
	// Only a success resolves this incident, and that ends the condition too. So the target completes the key.
	if open := s.State.Watch.FindIncident(c.When); c.When == job.WhenNoSuccess && open != nil && !open.Since.Before(c.began) {
		return c.key
	}
	return c.key + " " + cause + " " + keyOf(s.now)
}

// watchRemainingHosts lets runs on several hosts be reported again. Such a run sends late and long once. If
// that host has moved on, there is no condition to repeat, and a target that has missed the notice would
// not hear of the next host that hangs.
func (s *sender) watchRemainingHosts() {
	for i := range s.State.Active {
		a := &s.State.Active[i]
		if a.FanOut == nil {
			continue
		}
		if _, limit := s.longLimit(a); a.Long && !s.reached(limit) {
			a.Long, s.StateChanged = false, true
		}
		if delay := s.delayOf(a, s.now); a.Late > delay {
			a.Late, s.StateChanged = delay, true
		}
	}
}

// sendOncePerRun sends an occasion about a, which watchRemainingHosts may have let arise again.
func (s *sender) sendOncePerRun(o occasion, a *jobstate.Active) {
	if a.FanOut != nil {
		o.key += " " + keyOf(s.now)
		o.knownTo = s.toldOf(&o)
	}
	s.send(o)
}
