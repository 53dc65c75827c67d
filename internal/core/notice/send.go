package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A sender turns the occasions of one moment into notices.
type sender struct {
	Job
	Result
	now time.Time
}

func (j Job) sender(now time.Time) sender { return sender{Job: j, now: now} }

// send sends an occasion that has just arisen to the rules that ask for it.
func (s *sender) send(o occasion) {
	s.sendIf(o, anyRule)
}

func anyRule(int) bool { return true }

// sendIf is like send, for only some rules, by their index.
func (s *sender) sendIf(o occasion, isNews func(rule int) bool) {
	for i := range s.Def.Notify {
		rule := &s.Def.Notify[i]
		if !o.wantedBy(rule) || !isNews(i) {
			continue
		}
		if nobodyLeft := len(without(slices.Clone(rule.To), toldOfCause(&o.Notice))) == 0; nobodyLeft {
			continue // so that it does not count for every
		}
		held, allowed := s.throttle(i, o.When)
		if allowed {
			o.To, o.Held = jobstate.Union(o.To, rule.To), max(o.Held, held)
		}
	}
	s.raise(o)
}

// sendToUntold sends o to the targets of some rules that have had no notice of its incident, as when an edit
// has added them. It leaves out the rules whose every holds such a notice back.
func (s *sender) sendToUntold(o occasion, rules func(rule int) bool) {
	s.sendToAllBut(s.told(o.When), o, rules)
}

func (s *sender) sendToAllBut(told []string, o occasion, rules func(rule int) bool) {
	if s.mutedAt(s.now) {
		return
	}
	for i := range s.Def.Notify {
		rule := &s.Def.Notify[i]
		if rules(i) && o.wantedBy(rule) && !s.owes(i, o.When) {
			o.To = jobstate.Union(o.To, rule.To)
		}
	}
	o.To = without(o.To, told)
	if len(o.To) > 0 {
		o.key += " to " + o.To[0]
		s.raise(o)
	}
}

// applyNewRules follows an edit. The rules that it has changed may have other targets, who know of nothing yet.
func (s *sender) applyNewRules(old *job.Job) {
	isNew := func(rule int) bool {
		existed := old != nil && rule < len(old.Notify) && rule < len(s.Def.Notify)
		return !existed || !old.Notify[rule].Equal(&s.Def.Notify[rule])
	}
	owed := s.dropThrottles(old, isNew)
	for _, c := range s.conditions(s.now) {
		if c.When == job.WhenFailing || c.When == job.WhenSkipped {
			continue // the next failure or skip tells them, with its cause
		}
		c.key = s.keyOfRepeat(&c, "edited")
		told := without(slices.Clone(s.told(c.When)), owed[c.When])
		if c.When == job.WhenLate {
			told = without(told, notYetLateFor(old, s.now.Sub(c.Since)))
		}
		sent := len(s.Notices)
		s.sendToAllBut(told, c.occasion, isNew)
		for _, n := range s.Notices[sent:] {
			owed[c.When] = without(owed[c.When], n.To)
		}
	}
}

// sendConditionsAfterMute sends each target at most one notice of each kind, whatever every says.
func (s *sender) sendConditionsAfterMute(until time.Time) {
	s.watchRemainingHosts()
	sent := map[job.When][]string{}
	for _, c := range s.conditions(s.now) {
		if failedAfterMute := c.alwaysRepeated && s.failedSince(until); failedAfterMute {
			c.alwaysRepeated = false // an outage has delayed this, and that failure was not muted
		}
		c.To = without(s.targetsOf(&c.occasion), sent[c.When])
		c.To = without(c.To, s.toldOf(&c))
		c.To = without(c.To, toldOfCause(&c.Notice))
		if len(c.To) == 0 {
			continue
		}
		sent[c.When] = append(sent[c.When], c.To...)
		c.AfterMute = c.When == job.WhenFailing
		c.key = s.keyOfRepeat(&c, "unmuted")
		if !c.alwaysRepeated {
			c.key += " to " + c.To[0]
		}
		s.raise(c.occasion)
	}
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

// mutedAt goes by the time, because after an outage the shard reads reports before it ends the mute.
func (j Job) mutedAt(now time.Time) bool { return now.Before(j.State.Holds.MutedUntil) }

// targetsOf returns the targets of all rules that ask for o.
func (j Job) targetsOf(o *occasion) (targets []string) {
	for i := range j.Def.Notify {
		if rule := &j.Def.Notify[i]; o.wantedBy(rule) {
			targets = jobstate.Union(targets, rule.To)
		}
	}
	return targets
}

// toldOfCause returns the targets that know of the failed dependency that has caused n. One notice is
// enough for them, unless a deadline is at stake.
func toldOfCause(n *run.Notice) []string {
	if n.Failure == nil || n.When == job.WhenNotDone {
		return nil
	}
	return n.Failure.Told
}

// raise writes the notice about o if it has targets. The incident of a muted job is opened too, but
// without targets, so that they hear nothing of its end.
func (s *sender) raise(o occasion) {
	o.To = without(o.To, toldOfCause(&o.Notice))
	if len(o.To) == 0 {
		return
	}
	if s.mutedAt(s.now) {
		o.To, o.Muted = nil, o.To
	}
	if o.When.Lasts() {
		o.Incident = s.openIncident(o.When, o.To)
	}
	s.write(o)
}

func (s *sender) write(o occasion) {
	n := o.Notice
	n.Type, n.Job, n.Cluster, n.At = run.NoticeTold, s.State.Job, s.Def.Cluster, s.now.UTC()
	n.ID = run.NoticeID(n.Job, string(n.When), o.key)
	s.Notices = append(s.Notices, n)
	s.StateChanged = true
}

// without removes some from targets, in place.
func without(targets, some []string) []string {
	return slices.DeleteFunc(targets, func(target string) bool { return slices.Contains(some, target) })
}
