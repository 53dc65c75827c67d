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
		if len(o.newTo(rule.To)) == 0 {
			continue // so that it does not count for every
		}
		held, allowed := s.throttle(i, o.When)
		if allowed {
			o.To, o.Held = jobstate.Union(o.To, rule.To), max(o.Held, held)
		}
	}
	s.raise(o)
}

// sendToUntold sends o to the targets that have had no notice of its incident, as when an edit
// has added them. It leaves out the rules whose every holds such a notice back.
func (s *sender) sendToUntold(o occasion) {
	if s.mutedAt(s.now) {
		return
	}
	o.To = s.targetsIn(func(rule int) bool { return !s.owes(rule, o.When) }, &o)
	o.To = without(o.To, s.told(o.When))
	if len(o.To) > 0 {
		o.key += " to " + o.To[0]
		s.raise(o)
	}
}

// mutedAt goes by the time, because after an outage the shard reads reports before it ends the mute.
func (j Job) mutedAt(now time.Time) bool { return now.Before(j.State.Holds.MutedUntil) }

// targetsOf returns the targets of all rules that ask for o.
func (j Job) targetsOf(o *occasion) []string { return j.targetsIn(anyRule, o) }

// targetsIn is like targetsOf, for only some rules, by their index.
func (j Job) targetsIn(rules func(rule int) bool, o *occasion) (targets []string) {
	for i := range j.Def.Notify {
		if rule := &j.Def.Notify[i]; rules(i) && o.wantedBy(rule) {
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
	o.To = o.newTo(o.To)
	if len(o.To) == 0 {
		return
	}
	if s.mutedAt(s.now) {
		o.To, o.Muted = nil, o.To
	}
	if o.When.Lasts() {
		o.Incident = s.openIncident(&o)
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
