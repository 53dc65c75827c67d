package jobs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
)

// Health returns which conditions the job is in, such as failing, late or paused, in
// the form from which package health picks the one to show.
func (j *JobState) Health() health.Summary {
	h := health.Summary{
		Suspended: j.Aside != "", Failing: j.Failing(), Blocked: j.Blocked != nil, Late: j.Late, NotInTime: j.NotInTime,
		Paused: j.Paused, Held: len(j.NamedHolds) > 0, Running: j.Running() > 0,
	}
	return h.WithStall(j.Stall)
}

// Failing reports whether the job's last run failed, not counting skipped and cancelled ones.
func (j *JobState) Failing() bool {
	return j.Failed != nil && *j.Failed
}

// Judge fills in the job's health at now from the state that its shard has saved: whether it is failing, blocked, late, past
// a deadline or stalled, and its hosts and timers. c is the compiler that was given to NewStatus.
func (j *JobState) Judge(c *job.Compiler, st *jobstate.JobState, now time.Time) {
	if meantToRun := !j.Paused || st.Adjustments.PausedAfterFailures > 0; meantToRun {
		j.Deadline, j.NotInTime = health.Overdue(st)
	}
	j.Failed, j.Blocked = new(health.Failing(st)), st.Links.Blocked()
	j.Starved, j.LostCommands = st.Starved, LostCommandsOf(st)
	if st.Roster != nil {
		j.Hosts = st.Roster.Hosts
	}
	j.PendingTimers, j.UnstartedTimers = st.Timers.Count(), st.UnstartedTimers()
	plan := health.PlanOf(c, &j.Job.Job, j.AppliedAt)
	unstarted := health.Unstarted{Run: health.FirstStartBy(st), DueTime: plan.DecideBy(st.Through), Timer: st.Timers.NextDue(), Held: st.IsHeld()}
	j.Late = j.Health().WithUnstarted(unstarted, now).Late
	j.QueuedRequests, j.Backfilling = st.QueuedRequests(), st.Backfilling()
	j.SetStall(health.StallOf(st))
}

// SetStall sets Stall, unless another condition, such as a pause or a failure, already explains why the
// job does no work. So it must be called after the other conditions are set.
func (j *JobState) SetStall(stall *jobstate.Stall) {
	j.Stall = stall
	if !j.Health().Stalled {
		j.Stall = nil
	}
}

// Running returns the number of the job's runs that have started and not ended. A run on several hosts counts once.
func (j *JobState) Running() (n int) {
	for i := range j.Active {
		if j.Active[i].Phase == phase.Running && !j.Active[i].IsChild() {
			n++
		}
	}
	return n
}

// JobState is a job with the runs that its scheduler remembers.
type JobState struct {
	JobStatus
	Active  []jobstate.Active `json:"active,omitempty"`
	Last    *jobstate.Summary `json:"last,omitempty"`
	Hosts   []jobstate.Host   `json:"hosts,omitempty" doc:"The hosts of a job that runs on every worker (each: worker)."`
	Starved bool              `json:"starved,omitzero" doc:"A run has ended while it waited for the lock, and none has run since."`

	PendingTimers   int  `json:"pending_timers,omitzero"`
	UnstartedTimers int  `json:"unstarted_timers,omitzero" doc:"Timers that have fired, and whose runs wait for an attempt."`
	QueuedRuns      int  `json:"queued_runs,omitzero" doc:"Runs that wait for earlier runs or for dependencies, and are not listed in active."`
	QueuedRequests  int  `json:"queued_requests,omitzero" doc:"Those of queued_runs that continue during a pause."`
	Backfilling     bool `json:"backfilling,omitzero" doc:"A backfill is running, even if it is between two runs."`
	QueuedRetries   int  `json:"queued_retries,omitzero" doc:"Retries of timers that are not listed in active."`
	// Wait is that of its started runs if all are unknown, or else of its earliest run whose phase is waiting, or of its due timers, or nil.
	Wait *waits.Wait `json:"wait,omitempty"`

	Failed    *bool `json:"failing,omitzero" doc:"Its last run failed, not counting skipped and cancelled ones."`
	Late      bool  `json:"late,omitzero" doc:"A run or a due time is more than a minute overdue."`
	NotInTime bool  `json:"not_in_time,omitzero" doc:"It has missed expect_success_within or done_by, and not succeeded since."`

	Deadline *jobstate.Deadline `json:"missed_deadline,omitzero" doc:"The latest deadline that makes it not_in_time."`

	// UnreadUpstream names the jobs that it follows whose skips and pauses could not be read, so that
	// Next may be too early. A server always knows them.
	UnreadUpstream []string `json:"-"`
	// EndedBefore says that all runs with an earlier due time have ended. It is zero if that is not known.
	EndedBefore time.Time `json:"-"`
	// FailuresInRow are those that the job's state remembers, also after their events have expired. A server leaves them out.
	FailuresInRow []jobstate.Summary `json:"-"`
}

// Phase returns the word that lists show for the job's most advanced unfinished run, such as running or waiting, or ""
// if it has none. A job that runs on every host is only running while one of them runs it.
func (j *JobState) Phase(now time.Time) waits.Phase {
	switch {
	case j.Wait.Unknown():
		return waits.PhaseUnknown
	case j.SlotsTaken() > 0:
		return waits.PhaseRunning
	case j.Wait != nil || slices.ContainsFunc(j.Active, func(a jobstate.Active) bool { return a.IsRetry() || !a.NotBefore.After(now) }):
		return waits.PhaseWaiting
	case len(j.Active) > 0:
		return waits.PhaseScheduled
	}
	return ""
}

// BoundTo reports whether the job must run on the named host, because it names that host
// or runs on every one. No other worker can then take its place.
func (j *JobState) BoundTo(name string) bool {
	def := &j.Job.Job
	return def.RunsOn[host.Label] == name || slices.Contains(def.Hosts, name) || slices.Contains((&jobstate.Roster{Hosts: j.Hosts}).Expected(), name)
}

// OnHost returns the job as the page of one host shows it: with only that host's unfinished runs and
// their wait. A job that does not run on every host is returned as it is.
func (j *JobState) OnHost(name string) *JobState {
	if j.Job.Job.Each == "" {
		return j
	}
	own := *j
	own.Active = slices.DeleteFunc(slices.Clone(j.Active), func(a jobstate.Active) bool { return a.Host != name })
	if own.Wait = nil; slices.ContainsFunc(own.Active, func(a jobstate.Active) bool { return !a.Silent.IsZero() }) {
		own.Wait = waits.ForSilentHosts(name)
	} else if len(own.Active) == len(slices.DeleteFunc(slices.Clone(j.Active), func(a jobstate.Active) bool { return !a.IsChild() })) {
		own.Wait = j.Wait // no other host has a run
	}
	return &own
}

// SlotsTaken returns how many slots of workers the job uses. Unlike Running, it
// counts a run once for each host on which it has started.
func (j *JobState) SlotsTaken() (n int) {
	for i := range j.Active {
		if j.Active[i].Phase == phase.Running && j.Active[i].FanOut == nil {
			n++
		}
	}
	return n
}

// JobStates contains jobs by name. Unlisted counts jobs that are set aside but do not
// fit into their shard's record; their states do not show it.
type JobStates struct {
	Jobs     []JobState `json:"jobs"`
	Unlisted int        `json:"unlisted"`
}

// CountUnlisted sets QueuedRuns and QueuedRetries from the job's state. They
// count the waiting runs that Active does not list.
func (j *JobState) CountUnlisted(st *jobstate.JobState) {
	j.QueuedRuns = len(st.Deferred) + st.Links.CountWaiting(func(w *jobstate.Waiting) bool { return w.Backfill == "" && !w.Blocked() })
	if st.Timers != nil {
		j.QueuedRetries = st.Timers.Parked
	}
}

// PendingRuns returns the job's runs that wait for an attempt, for lists of what will run
// next. Those that the state only counts get one entry for each kind.
func (j *JobState) PendingRuns(now time.Time) []PendingRun {
	name := j.Job.Job.Name
	st := jobstate.JobState{Job: name}
	for _, a := range j.Active {
		st.Insert(a)
	}
	all := PendingRuns(health.Unfinished(&st), now)
	if j.QueuedRuns > 0 {
		all = append(all, PendingRun{Job: name, Kind: PendingWaiting, Count: j.QueuedRuns})
	}
	if j.QueuedRetries > 0 {
		all = append(all, PendingRun{Job: name, Kind: PendingRetry, Count: j.QueuedRetries})
	}
	return all
}

// AwaitsRetry reports whether a run of the job waits for its next attempt. since is a time before those
// failures, from which their events can be searched, or zero if that is not known.
func (j *JobState) AwaitsRetry() (since time.Time, waits bool) {
	if j.QueuedRetries > 0 {
		return time.Time{}, true
	}
	i := slices.IndexFunc(j.Active, func(a jobstate.Active) bool { return a.Attempt > 1 && !a.HasStarted() })
	if i < 0 {
		return time.Time{}, false
	}
	return j.Active[i].Due, true // they are in the order of their due times
}
