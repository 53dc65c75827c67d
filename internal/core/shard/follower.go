package shard

import (
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// A follower is a job without a schedule, which has the due times of its first need. It inherits the
// schedule, the calendars and the blackouts. It still asks whether each due time counts, because an edit may be
// on its way, and because the catch-up policy of that job decides.

// follows reports whether j has the due times of its first need.
func (j *shardJob) follows() bool { return j.def != nil && j.def.Follows() != "" }

// inherits reports whether the state of j has the timing of the job that its definition follows.
func (j *shardJob) inherits() bool {
	l := j.st.Links
	return j.follows() && l != nil && l.Follows && l.Timing != nil && l.Needs[0].Job == j.def.Needs[0].Job
}

// awaitsTiming reports whether j does not know its due times yet, because the job that it follows has not told.
func (j *shardJob) awaitsTiming() bool { return j.follows() && !j.inherits() }

// zone returns the name of the time zone of j, which may be inherited. Empty means UTC.
func (j *shardJob) zone() string {
	switch {
	case j.sched != nil:
		return j.sched.Location().String()
	case j.inherits():
		return j.st.Links.Timing.Timezone
	}
	return j.def.Timezone
}

// inherit gives j the due times of the job that it follows. It has none if this release cannot
// read that schedule.
func (s *Shard) inherit(j *shardJob) {
	if j.inherits() {
		timing := j.st.Links.Timing
		j.sched, j.except, _ = s.compiler.Inherit(j.def, timing.Timing, slices.Concat(timing.Excluded, j.holidaysOfOldBackfills()))
	}
}

// retime handles the timing of the job that j follows like an edit of its own schedule.
func (s *Shard) retime(j *shardJob, sig *run.Signal, now time.Time) {
	l := j.st.Links
	if sig.Timing == nil || !j.follows() || !l.Follows || l.Needs[0].Job != sig.From {
		return
	}
	timing := sig.Timing
	if slices.Contains(timing.Via, j.name) || len(timing.Via) >= jobstate.MaxVia {
		timing = &run.Inherited{Complete: true} // a cycle of jobs without a schedule
	}
	if l.Timing != nil && l.Timing.Timing == timing.Timing && slices.Equal(l.Timing.Via, timing.Via) {
		s.takeExclusions(j, timing, now)
		return
	}
	since := instant.Earliest(instant.Latest(sig.Since, j.st.Through), now)
	// Up to Floor, j may have had other schedules than the old one, so it does not know what it has decided.
	changedAt := instant.Latest(sig.Since, j.st.Floor)
	s.leaveOld(j, since, now)
	old := j.definition
	l.Timing = timing
	s.inherit(j)
	s.noteRescheduled(j, old.sched, since)
	s.noteNewDueTimes(j, old, since)
	if !sig.Since.IsZero() && changedAt.Before(since) {
		s.skipUnheard(j, old.sched, changedAt, since, now)
		since = changedAt
	}
	s.revise(j, now)
	s.publishTiming(j, since, now)
	s.subscribe(j, now)
}

// takeExclusions handles a timing with the schedule that j has already.
func (s *Shard) takeExclusions(j *shardJob, timing *run.Inherited, now time.Time) {
	if reflect.DeepEqual(j.st.Links.Timing, timing) {
		return
	}
	old := j.definition
	j.st.Links.Timing = timing
	s.inherit(j)
	s.noteNewDueTimes(j, old, now)
	s.publishTiming(j, time.Time{}, now)
	s.resend(j, now) // with match: all, the waiting runs may cover other due times now
}

// skipUnheard records as missed the due times after from and up to until that only the new schedule of j has.
// The shard of the job that it follows was down during the edit, so j went on with the old schedule. They
// cannot run now, because j has told that job that it needs no results from before its later due times.
func (s *Shard) skipUnheard(j *shardJob, old *schedule.Schedule, from, until, now time.Time) {
	if old == nil || j.sched == nil {
		return
	}
	var unheard []time.Time
	due, ok := j.sched.Next(from)
	for walked := 0; ok && !due.After(until) && walked < maxWalk && s.out.Records() < maxEffects; walked++ {
		switch {
		case hasDueTime(old, due):
			s.skipAll(j, unheard, run.ReasonMissed, now)
			unheard = nil
		case now.Sub(due) <= grace: // the edit came just before it, so there was no outage to report
			s.skipAll(j, []time.Time{due}, run.ReasonEdited, now)
		default:
			unheard = append(unheard, due)
		}
		due, ok = j.sched.Next(due)
	}
	s.skipAll(j, unheard, run.ReasonMissed, now)
}

// publishTiming tells the jobs that follow j which due times it has. since is when its schedule has changed, or zero.
func (s *Shard) publishTiming(j *shardJob, since, now time.Time) {
	if j.st.Links == nil {
		return
	}
	for i := range j.st.Links.Dependants {
		s.sendTiming(j, &j.st.Links.Dependants[i], since, now)
	}
}

// sendTiming sends the due times of j to a dependant that follows it. The followers of a deleted job
// keep their due times, so that the ledger says why they do not run.
func (s *Shard) sendTiming(j *shardJob, to *needs.Dependant, since, now time.Time) {
	if !to.Follows || j.def == nil || j.awaitsTiming() {
		return
	}
	timing := &run.Inherited{Timing: job.TimingOf(j.sched), Complete: true}
	if zone := j.zone(); zone != time.UTC.String() {
		timing.Timezone = zone // also without a schedule
	}
	if j.follows() && timing.Timing != (job.Timing{}) {
		above := j.st.Links.Timing
		timing.Via, timing.Excluded, timing.Complete = append(slices.Clone(above.Via), j.name), above.Excluded, above.Complete
	}
	if j.sched != nil {
		timing.Excluded = job.PassOn(timing.Excluded, j.except.Own())
	}
	s.signal(j, to.Job, run.Signal{Kind: run.SignalTiming, Timing: timing, Since: since.UTC()}, now)
}

// asksFirst reports whether j must ask if a due time counts before it skips it for a reason. That
// matters to its dependants.
func (j *shardJob) asksFirst(reason string) bool {
	return j.inherits() && len(j.st.Links.Dependants) > 0 && !jobstate.Excluded(reason)
}

// inheritedExclusion returns what the job that j follows would answer about a due time that it excludes.
func (j *shardJob) inheritedExclusion(due time.Time) *run.NeedStatus {
	return &run.NeedStatus{
		Job: j.def.Follows(), Due: due.UTC(), Result: run.ResultNotDue, Verdict: run.VerdictNever, Reason: j.except.Inherited(due),
	}
}
