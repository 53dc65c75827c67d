package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A sender collects the notices of one call of a method of Job.
type sender struct {
	Job
	Result
	now time.Time
	// newer has the lasting conditions that began after the one that is being sent.
	newer []*health.Condition
}

func (j Job) sender(now time.Time) sender { return sender{Job: j, now: now} }

func (s *sender) muted() bool { return s.now.Before(s.State.Adjustments.MutedUntil) }

// send adds one notice about c, for all targets that ask for it and do not know of it yet. If there are none, it adds
// nothing.
//
// While the job is muted, the notice lists its targets as muted and is not delivered. Its incident is then opened
// without targets, so that they are not told of its end either.
func (s *sender) send(c health.Condition) {
	n := c
	for rule := range s.Def.Notify {
		switch {
		case !s.wants(&s.Def.Notify[rule], &c):
		case c.New:
			s.addressNew(rule, &n)
		default:
			s.addressLasting(rule, &c, &n)
		}
	}
	if len(n.To) == 0 {
		return
	}
	if !c.New {
		n.Key += " again " + health.KeyOf(s.now) + " to " + n.To[0]
		n.AfterMute = n.When == job.WhenFailing && s.State.Watch.Unmuted
	}
	if s.muted() {
		n.To, n.Muted = nil, n.To
	}
	if n.When.Lasts() {
		n.Incident = s.recordTold(&n, n.To)
	}
	s.write(n)
}

// addressNew adds the targets of a rule to n, which has just happened or begun. It leaves out those that already know
// of n or of its cause, and adds none if the rule's `every` holds the notice back.
func (s *sender) addressNew(rule int, n *health.Condition) {
	r := &s.Def.Notify[rule]
	targets := without(r.To, s.toldOfCause(n))
	isDeadline := n.When == job.WhenNotDone || n.When == job.WhenNoSuccess
	if isDeadline && !s.State.Watch.Corrected.IsZero() { // a clock that was ahead may have reported it early
		targets = without(targets, s.toldOf(n))
	}
	limit := inARow(r, n.When)
	onlyGrown := limit > 0 && n.CountBefore >= limit
	if onlyGrown || n.Continues {
		if s.muted() && s.incidentOf(n.When) != nil {
			return // one notice is listed as muted already
		}
		targets = without(targets, s.told(n.When))
	}
	if len(targets) == 0 {
		return // so that it does not count for every
	}
	suppressed, allowed := s.throttle(rule, n.When)
	if allowed {
		n.To, n.Suppressed = jobstate.Union(n.To, targets), max(n.Suppressed, suppressed)
	}
}

// addressLasting handles a condition c that began earlier and still holds. It adds to the notice n those targets of a
// rule that were not told at the time, because of a mute, the rule's `every`, or because the rule did not exist yet.
func (s *sender) addressLasting(rule int, c, n *health.Condition) {
	r, w := &s.Def.Notify[rule], s.State.Watch
	targets := without(r.To, s.toldOfCause(c))
	// People mute a job because they know that it fails, and want to be reminded if that has not changed.
	reminds := w.Unmuted && incidentKind(c.When) == job.WhenFailing
	if !reminds {
		targets = without(targets, s.toldOf(c))
	}
	if len(targets) > 0 && s.mayHaveForgotten(c.When) {
		targets = without(targets, s.toldOfNewer(c))
	}
	rechecks := slices.Contains(w.Recheck, rule)
	// With every, the next notice says how many were left out. An incident that forgets runs still knows its targets.
	mayBeForgotten := c.Partial && s.mayHaveForgotten(c.When)
	onlyNewTargets := r.Every > 0 || mayBeForgotten
	if onlyNewTargets && !rechecks {
		targets = without(targets, s.told(c.When))
	}
	if len(targets) == 0 {
		return
	}
	switch throttle := s.throttleOf(rule, c); {
	case rechecks:
	case throttle != nil && s.throttled(throttle):
		return
	case throttle != nil: // the job has recovered and gone wrong again, and the targets take it for resolved
		n.When, n.Suppressed = throttle.When, throttle.Count-1
		throttle.At, throttle.Count = s.now.UTC(), 0
	case !s.knowsWhoWasTold(c):
		return
	default: // a pause may have hidden c from a new target
		_, allowed := s.throttle(rule, c.When)
		if !allowed {
			return
		}
	}
	// If a hundred runs became late during a mute, each target gets a single notice.
	untold := without(targets, s.justTold(c.When))
	if len(untold) < len(targets) {
		s.recordTold(c, without(targets, untold))
	}
	n.To = jobstate.Union(n.To, untold)
}

// toldOfNewer returns the targets that were told of a newer condition of the same kind as c. It is needed when more
// runs are late than an incident can list: the notice about a newer run then covers the older ones too. Recording the
// older ones would push the newer ones out of the list, and their notices would be repeated.
func (s *sender) toldOfNewer(c *health.Condition) (targets []string) {
	looked := 0
	for _, newer := range s.newer {
		if newer.When != c.When || lateAfter(newer) != lateAfter(c) {
			continue
		}
		targets = jobstate.Union(targets, s.toldOf(newer))
		looked++
		if looked == jobstate.MaxSent {
			break
		}
	}
	return targets
}

// justTold returns the targets of the notices that s has collected so far for the incident of this occasion.
func (s *sender) justTold(when job.When) (targets []string) {
	for i := range s.Notices {
		if n := &s.Notices[i]; incidentKind(n.When) == incidentKind(when) {
			targets = jobstate.Union(targets, n.To)
		}
	}
	return targets
}

// toldOfCause returns the targets that were already told of the failure that has caused c, and so need no second
// notice. A missed done_by is an exception, and is reported to them too.
func (j Job) toldOfCause(c *health.Condition) []string {
	switch {
	case c.When == job.WhenStalled && health.Failing(j.State):
		return j.told(job.WhenFailing)
	case c.Failure != nil && c.When != job.WhenNotDone:
		return c.Failure.Told
	}
	return nil
}

// write adds the notice about c to the result. Its ID follows from the job, the occasion and c.Key, so that receivers
// can detect a duplicate.
func (s *sender) write(c health.Condition) {
	n := c.Notice
	n.Type, n.Job, n.Cluster, n.At = run.NoticeTold, s.State.Job, s.Def.Cluster, s.now.UTC()
	key := c.Key
	if clock := &s.State.Clock; !clock.Reached.IsZero() { // a clock that was ahead may have sent the same notice in error
		key += " " + health.KeyOf(clock.Reached) + " " + health.KeyOf(clock.CaughtUp)
	}
	if w := s.State.Watch; w != nil && !w.Corrected.IsZero() { // Reached stays as it is if the job had no due time meanwhile
		key += " " + health.KeyOf(w.Corrected)
	}
	n.ID = run.NoticeID(n.Job, string(n.When), key)
	s.Notices = append(s.Notices, n)
	s.StateChanged = true
}

// without returns a copy of targets that lacks the names in some.
func without(targets, some []string) []string {
	return slices.DeleteFunc(slices.Clone(targets), func(target string) bool { return slices.Contains(some, target) })
}
