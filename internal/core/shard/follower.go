package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A follower is a job without a schedule, which has the due times of its first need. It inherits only
// the schedule. For the calendars and the catch-up policy of that job, it asks about each due time.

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
		j.sched, j.except, _ = s.compiler.Inherit(j.def, j.st.Links.Timing.Timing)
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
		timing = &run.Inherited{} // a cycle of jobs without a schedule
	}
	if l.Timing != nil && l.Timing.Timing == timing.Timing && slices.Equal(l.Timing.Via, timing.Via) {
		return
	}
	since := earliest(latest(sig.Since, j.st.Through), now)
	s.leaveOld(j, since, now)
	old := j.sched
	l.Timing = timing
	s.inherit(j)
	s.noteRescheduled(j, old, since)
	s.revise(j, now)
	s.publishTiming(j, since, now)
	s.subscribe(j, now)
}

// publishTiming tells the jobs that follow j which schedule it has since an instant.
func (s *Shard) publishTiming(j *shardJob, since, now time.Time) {
	if j.st.Links == nil {
		return
	}
	for i := range j.st.Links.Dependants {
		s.sendTiming(j, &j.st.Links.Dependants[i], since, now)
	}
}

// sendTiming sends the schedule of j to a dependant that follows it. The followers of a deleted job
// keep their due times, so that the ledger says why they do not run.
func (s *Shard) sendTiming(j *shardJob, to *needs.Dependant, since, now time.Time) {
	if !to.Follows || j.def == nil || j.awaitsTiming() {
		return
	}
	timing := &run.Inherited{Timing: job.TimingOf(j.sched)}
	if zone := j.zone(); zone != time.UTC.String() {
		timing.Timezone = zone // also without a schedule
	}
	if j.follows() && timing.Timing != (job.Timing{}) {
		timing.Via = append(slices.Clone(j.st.Links.Timing.Via), j.name)
	}
	s.signal(j, to.Job, run.Signal{Kind: run.SignalTiming, Timing: timing, Since: since.UTC()}, now)
}

// asksFirst reports whether j must ask if a due time counts before it skips it for a reason. That
// matters to its dependants.
func (j *shardJob) asksFirst(reason string) bool {
	return j.inherits() && len(j.st.Links.Dependants) > 0 && !jobstate.Excluded(reason)
}

// previousDue returns the last due time of j before an instant, or zero. It leaves out those that the job
// that j follows is known to have excluded.
func (j *shardJob) previousDue(before time.Time) time.Time {
	for {
		due := j.dueTimes().Previous(before)
		e := j.st.Links.Results.Find(due)
		if e == nil || e.Result != run.ResultNotDue || due.IsZero() {
			return due
		}
		before = earliest(e.Due, due)
	}
}
