package admin

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// JobFilter selects jobs.
type JobFilter struct {
	Cluster string // "" for all
	// Names, unless it is empty, has the only jobs to read. Those that do not exist are left out.
	Names []string
	// WithLinked adds at least the jobs that have needs or are needed to Names.
	WithLinked bool
	// Among and Mention only save work, so the caller must still check each job. Without Names, a reader may
	// leave out the jobs that Among does not select, and those whose definitions lack the text Mention.
	Among   Selector
	Mention string
}

// Matcher returns a function that reports whether Names and WithLinked allow the job of a name.
func (f JobFilter) Matcher() func(name string) bool {
	if len(f.Names) == 0 || f.WithLinked {
		return func(string) bool { return true }
	}
	named := make(map[string]bool, len(f.Names))
	for _, name := range f.Names {
		named[name] = true
	}
	return func(name string) bool { return named[name] }
}

// Filter returns a filter for the jobs that s may select.
func (s Selector) Filter() JobFilter {
	if len(s.Names) == 0 || slices.ContainsFunc(s.Names, IsPattern) {
		return JobFilter{Among: s}
	}
	return JobFilter{Names: s.Names}
}

// JobStatus is a job's definition, and whether and when it runs.
type JobStatus struct {
	topic.Job
	// Next is the next due time that no calendar or blackout excludes, and that is not skipped. It is zero if
	// the job is paused without an end, set aside, invalid or never due again.
	Next          time.Time `json:"next,omitzero"`
	Paused        bool      `json:"paused,omitzero"`
	CalendarEnded string    `json:"calendar_ended,omitempty" doc:"The calendar that has run out, if the job is never due again because of that."`
	// Pause is nil unless the job is paused.
	Pause      *Pause               `json:"pause,omitempty"`
	NamedHolds []jobstate.NamedHold `json:"held,omitempty" doc:"The holds that keep its commands from starting."`
	// Adjustments are the end of its pause, the due time to skip and the end of a mute.
	Adjustments jobstate.Adjustments `json:"holds,omitzero"`
	// Omissions has the timed pauses and the skips that cost the job due times, also those of the jobs that it follows.
	Omissions Omissions `json:"-"`
	// Aside is the reason why the job is set aside, or empty.
	Aside string `json:"set_aside,omitempty"`
	// Inherited is the schedule and zone of a job that has the due times of another, or nil.
	Inherited *job.Timing `json:"inherited,omitzero"`
	// Blocked is nil unless needs block a run of the job or have lost it a due time.
	Blocked *jobstate.Blocked `json:"blocked,omitzero"`

	Stall *jobstate.Stall `json:"stalled,omitzero" doc:"Present if the job is not doing its work, and either a command is in the way or no other condition describes that."`

	LostCommands LostCommands `json:"lost_commands,omitempty" doc:"Commands that may still be running, although their runs have ended as lost."`
}

// NewJobStatus returns the status of a job without its holds. paused says that a pause was
// requested. For a job that follows another, c must come from Among.
func NewJobStatus(c *job.Compiler, j topic.Job, paused bool, aside string, now time.Time) JobStatus {
	s := JobStatus{Job: j, Paused: paused || j.Job.Paused, Aside: aside}
	if j.Job.Follows() != "" {
		if times, _, _ := c.DueTimes(&j.Job); times != nil { // an invalid job has no due times
			s.Inherited = new(job.TimingOf(times))
		}
	}
	s.Next = s.nextWith(c, nil, now)
	if s.Next.IsZero() {
		s.CalendarEnded = endedCalendar(c, &j.Job, now)
	}
	return s
}

// endedCalendar returns the calendar that leaves j no further due time, or "".
func endedCalendar(c *job.Compiler, j *job.Job, now time.Time) string {
	ending, _ := c.CalendarEnd(j)
	if ending.Name == "" {
		return ""
	}
	if _, dueAgain := c.Due(j, now); dueAgain { // it is only paused
		return ""
	}
	return ending.Name
}

// applyAdjustments adds the holds of the job's state to a result of NewJobStatus. holdsOf returns those of a job that it follows.
func (j *JobStatus) applyAdjustments(c *job.Compiler, h jobstate.Adjustments, adjustmentsOf func(name string) jobstate.Adjustments, now time.Time) {
	def := &j.Job.Job
	if !h.Skip.IsZero() {
		due, _ := c.Due(def, h.Skip.Add(-time.Nanosecond))
		if !due.Equal(h.Skip) { // the schedule was edited since, so nothing will be skipped
			h.Skip = time.Time{}
		}
	}
	j.Adjustments = h
	if h.IsZero() && def.Follows() == "" {
		return
	}
	byJob := map[string]Omission{def.Name: {PausedUntil: h.PausedUntil, Skip: h.Skip}}
	for _, upstream := range c.Followed(def) {
		theirs := adjustmentsOf(upstream.Name)
		byJob[upstream.Name] = Omission{PausedUntil: theirs.PausedUntil, Skip: theirs.Skip}
	}
	j.Omissions = OmissionsOf(c, def, byJob)
	j.Next = j.nextWith(c, j.Omissions, now)
}

// nextWith returns the next due time that runs despite these holds, or zero.
func (j *JobStatus) nextWith(c *job.Compiler, holds Omissions, now time.Time) time.Time {
	if OmissionOf(&j.Job.Job, j.Paused, j.Adjustments).Indefinite || j.Aside != "" {
		return time.Time{}
	}
	times, excluded, _ := c.DueTimes(&j.Job.Job) // an invalid job has no due times
	return holds.Next(needs.DueTimes{Schedule: times, Except: excluded}, now)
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
	Wait *Wait `json:"wait,omitempty"`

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

// Phase returns the phase of the job's most advanced unfinished run, or "" if it has none. With each, a job is
// running only while a host runs it.
func (j *JobState) Phase(now time.Time) Phase {
	switch {
	case j.Wait.Unknown():
		return PhaseUnknown
	case j.SlotsTaken() > 0:
		return PhaseRunning
	case j.Wait != nil || slices.ContainsFunc(j.Active, func(a jobstate.Active) bool { return a.IsRetry() || !a.NotBefore.After(now) }):
		return PhaseWaiting
	case len(j.Active) > 0:
		return PhaseScheduled
	}
	return ""
}

// BoundTo reports whether the job runs on that host, and on no other in its place.
func (j *JobState) BoundTo(name string) bool {
	def := &j.Job.Job
	return def.RunsOn[host.Label] == name || slices.Contains(def.Hosts, name) || slices.Contains((&jobstate.Roster{Hosts: j.Hosts}).Expected(), name)
}

// OnHost returns j with only the unfinished runs of one of its hosts.
func (j *JobState) OnHost(name string) *JobState {
	if j.Job.Job.Each == "" {
		return j
	}
	own := *j
	own.Active = slices.DeleteFunc(slices.Clone(j.Active), func(a jobstate.Active) bool { return a.Host != name })
	if own.Wait = nil; slices.ContainsFunc(own.Active, func(a jobstate.Active) bool { return !a.Silent.IsZero() }) {
		own.Wait = WaitForSilentHosts(name)
	} else if len(own.Active) == len(slices.DeleteFunc(slices.Clone(j.Active), func(a jobstate.Active) bool { return !a.IsChild() })) {
		own.Wait = j.Wait // no other host has a run
	}
	return &own
}

// SlotsTaken returns how many of the job's runs have started on a worker.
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

// JobSet is the content of job files.
type JobSet struct {
	Jobs []job.Job `json:"jobs"`
	// Prune are files, folders or named sets (job.SetFolder). Their jobs are removed if they are missing in Jobs.
	Prune []string `json:"prune,omitempty"`
	// Clusters are further clusters to create topics for.
	Clusters []string `json:"clusters,omitempty"`
	// Commit is the revision of the files, for the audit log.
	Commit string `json:"commit,omitempty"`
}

// Put is the result of PutJob.
type Put struct {
	// Version is the version of the job (job.Job.Digest).
	Version string `json:"version"`
	Created bool   `json:"created"`
	// Fields contains the names of the changed fields, as in job files.
	Fields []string `json:"fields"`
	// Warning is set if the time of an @at has passed, or if the Kafka is passive.
	Warning string `json:"warning,omitempty"`
}

// ChangeKind is the kind of a change.
type ChangeKind string

// The kinds of change.
const (
	Added   ChangeKind = "added"
	Changed ChangeKind = "changed"
	Removed ChangeKind = "removed"
)

// Change is the change of a job. Fields contains the names of the changed
// fields, as in job files.
type Change struct {
	Kind   ChangeKind `json:"kind"`
	Name   string     `json:"job"`
	Fields []string   `json:"fields,omitempty"`
	// Warning says which runs the change leaves waiting or loses.
	Warning string  `json:"warning,omitempty"`
	Job     job.Job `json:"-"`
	// Before is the definition that the change replaces or removes, or nil.
	Before *job.Job `json:"-"`
	// Replaces is nil unless the change takes the job from another file or set.
	Replaces *Owner `json:"replaces,omitempty"`
	// KeepsLegacyWindow means that a job with the catch-up window of release 0.4 only gets another source or signature.
	KeepsLegacyWindow bool `json:"-"`
	// Commit is that of the JobSet.
	Commit string `json:"-"`
}

// Owner says where the definition in force came from. Source is empty if that was no file.
type Owner struct {
	Source    string `json:"source,omitempty"`
	AppliedBy string `json:"applied_by,omitempty"`
}

// Forecast describes how changes would affect due times. The loads contain the
// number of due times per minute of the clock, starting with that of From.
type Forecast struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Differs bool      `json:"differs"`
	Added   int       `json:"added"`
	Removed int       `json:"removed"`
	Moved   int       `json:"moved"`
	// Resourced counts jobs that would only come from another file. They are
	// not in Jobs.
	Resourced int         `json:"resourced,omitzero"`
	Jobs      []JobChange `json:"jobs"`
	Before    []int       `json:"load_before"`
	After     []int       `json:"load_after"`
	// Warnings are about no single one of Jobs.
	Warnings []string `json:"warnings,omitempty"`
	// Unchecked repeats those of Warnings that only say what a plan with these rights cannot check.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Findings returns the number of warnings that are about the changes themselves.
func (f *Forecast) Findings() int {
	n := len(f.Warnings) - len(f.Unchecked)
	for i := range f.Jobs {
		warning := f.Jobs[i].Warning
		if !slices.Contains([]string{"", DeletesPause, DeletesHold}, warning) && !strings.HasPrefix(warning, AddsUnheld) { // that one comes last
			n++
		}
		if p := f.Jobs[i].Placement; p != nil && p.Warning != "" {
			n++
		}
		if f.Jobs[i].Replaces != nil {
			n++
		}
	}
	return n
}

// Placement says where a job would run.
type Placement struct {
	Cluster string `json:"cluster"`
	// Workers are the live workers that can run the job.
	Workers []string `json:"workers"`
	// AwaitsUp says that the cluster is new, and that belfry up starts a worker for it.
	AwaitsUp bool `json:"awaits_up,omitzero"`
	// Warning says what the job needs, if no worker can run it.
	Warning string `json:"warning,omitempty"`
}

// JobChange is the change of a job with its effect on due times.
type JobChange struct {
	Change ChangeKind `json:"change"`
	Fields []string   `json:"fields,omitempty"`
	Was    string     `json:"schedule_was,omitempty"`
	Now    string     `json:"schedule,omitempty"`
	Paused bool       `json:"paused,omitzero"`
	// Followed and Follows are the job whose due times it has, before and after. A job whose due times
	// only change with those of that job has no Fields.
	Followed string `json:"follows_was,omitempty"`
	Follows  string `json:"follows,omitempty"`
	// RenamedFrom is the job that an added one seems to replace. It is only set with a
	// Warning, which says how both could run at the same time. A Warning also names the members
	// that must be upgraded before the job is applied, and the runs that are left waiting or lost.
	RenamedFrom string `json:"renamed_from,omitempty"`
	Warning     string `json:"warning,omitempty"`
	// Replaces is as in Change. Values are those of the changed fields.
	Replaces *Owner             `json:"replaces,omitempty"`
	Values   []plan.ValueChange `json:"values,omitempty"`
	// Action says what an added job does, without the parts that may be secret.
	Action string `json:"action,omitempty"`
	// Placement is set if the job is added, or if other workers may run it than before.
	Placement *Placement `json:"placement,omitzero"`
	plan.Diff
}
