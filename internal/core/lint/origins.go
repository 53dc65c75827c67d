package lint

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// A run comes from a due time, a request or a timer. The lints in this file find what a job says in vain
// about the runs that it can have.

// dueTimeField is a field that applies to due times, and neither to timers nor to requested runs.
type dueTimeField struct {
	name string
	set  bool
	// forTimers says what holds for timers instead.
	forTimers string
}

func dueTimeFields(j *job.Job) []dueTimeField {
	notifiesOfSkips := slices.ContainsFunc(j.Notify, func(rule job.Notify) bool {
		return !slices.ContainsFunc(rule.When, func(when job.When) bool { return when != job.WhenMissed && when != job.WhenSkipped })
	})
	const blackouts, late = "use blackouts to delay timers", "a late timer always fires; the job receives the timer's due time, and can check how late it is"
	return []dueTimeField{
		{name: "jitter", set: j.Jitter > 0, forTimers: "timers.rate spreads their runs"},
		{name: "only_on", set: len(j.OnlyOn) > 0, forTimers: blackouts},
		{name: "except_on", set: len(j.ExceptOn) > 0, forTimers: blackouts},
		{name: "start_deadline", set: j.StartDeadline > 0, forTimers: late},
		{name: "catch_up", set: true, forTimers: late},
		{name: "done_by", set: j.DoneBy != "", forTimers: "use notify with when: late for the runs of timers"},
		{name: "notify", set: notifiesOfSkips, forTimers: "a timer is never missed or skipped, but its run can be late or fail"},
	}
}

// origins finds the fields that do not apply to the runs of a job. It leaves out those from the defaults, which
// are meant for other jobs.
func (c *checker) origins(s *subject) {
	report := func(field, message, hint string) {
		if c.set.Written(s.Job, field) {
			c.found(s, NoEffect, field, message, hint)
		}
	}
	scheduled := c.mayHaveDueTimes(s.Job)
	for _, f := range dueTimeFields(s.Job) {
		what := f.name
		if f.name == "notify" {
			what = "a rule for missed or skipped"
		}
		switch {
		case !f.set:
		case s.Timers != nil:
			report(f.name, what+" has no effect on timers", f.forTimers)
		case !scheduled:
			report(f.name, what+" has no effect: the job only runs on request", "remove it, or give "+c.origin(s.Job).Name+" a schedule")
		}
	}
	if s.Timers != nil && (s.Overlap == job.OverlapSkip || s.Overlap == job.OverlapReplace) {
		report("overlap", fmt.Sprintf("overlap: %[1]s does not %[1]s the run of a timer", s.Overlap), "timers wait for their turn, as with overlap: queue")
	}
	if s.Timers != nil && s.DependsOnPast && scheduled { // NoPast reports the others
		report("depends_on_past", "depends_on_past has no effect on timers", "with overlap: queue, they run one at a time")
	}
	if s.Timers == nil && len(s.Blackouts) > 0 && !scheduled {
		report("blackouts", "blackouts do not hold back a requested run, and the job only runs on request", `blackouts do hold back "belfry run --at"`)
	}
	if s.NeedsTimeout > 0 && !s.Waits() {
		report("needs_timeout", "needs_timeout has no effect without needs", "start_deadline limits how late a run starts")
	}
	occasions(s.Job, report)
	if scheduled {
		c.deadline(s)
	}
}

// occasions finds the notices that a job can never send.
func occasions(j *job.Job, report func(field, message, hint string)) {
	if j.NotifiesOn(job.WhenNoSuccess) && j.ExpectSuccessWithin == 0 {
		report("notify", "no_success is never sent without expect_success_within", "add it, as in expect_success_within: 26h")
	}
	if j.NotifiesOn(job.WhenNotDone) && j.DoneBy == "" {
		report("notify", "not_done is never sent without done_by", `add it, as in done_by: "06:00"`)
	}
	trouble := func(when job.When) bool {
		return when.Lasts() && j.NotifiesOn(when)
	}
	if j.NotifiesOn(job.WhenRecovered) && !slices.ContainsFunc(job.Whens(), trouble) {
		report("notify", "recovered is never sent, because it only follows a notice about a problem and the job has no rule for one", "add failing")
	}
}

// mayHaveDueTimes reports whether j has due times, or follows a job of other files.
func (c *checker) mayHaveDueTimes(j *job.Job) bool {
	origin := c.origin(j)
	return origin == nil || origin.Schedule != ""
}

// deadline finds a start_deadline that the job's catch_up overrules after an outage, or that limits catching up.
func (c *checker) deadline(s *subject) {
	if c.set.ImpliesWindow(s.Job) {
		c.found(s, ImpliedWindow, "start_deadline",
			fmt.Sprintf("start_deadline also applies after an outage: a due time that is more than %s late does not catch up", plain(s.CatchUp.Window)),
			"to catch up for an hour, write catch_up: {policy: last}")
	}
	if s.StartDeadline > 0 && s.CatchUp.Window > s.StartDeadline+s.Jitter {
		c.found(s, LateCatchUp, "start_deadline",
			fmt.Sprintf("after an outage, catch_up lets a run start %s late, although start_deadline is %s", plain(s.CatchUp.Window), plain(s.StartDeadline)),
			"if it must never start that late, shorten catch_up.window or remove catch_up")
	}
}

// timersInPipeline finds needs that are probably meant to connect the runs of timers.
func (c *checker) timersInPipeline(s *subject) {
	for i, need := range s.Needs {
		switch up := c.graph.Job(need.Job); {
		case up == nil:
		case up.Timers != nil:
			c.found(s, NeedsTimers, needField(i), "a run started by a timer does not satisfy a dependency, so this job does not run after a timer of "+up.Name,
				"let "+up.Name+" set a timer for the next step, or use notify for its failures")
		case s.Timers != nil && !c.mayHaveDueTimes(up):
			c.found(s, TimersWithNeeds, needField(i), "a timer waits for the latest due time of "+up.Name+", which has no schedule",
				"give "+c.origin(up).Name+" a schedule, or remove the dependency")
		}
	}
	if s.Timers != nil && s.Follows() != "" && c.mayHaveDueTimes(s.Job) {
		c.found(s, TimersWithNeeds, needField(0), "besides its timers, the job runs at every due time of "+s.Follows()+", with an empty key",
			"let the action ignore an empty key, or remove the dependency")
	}
}
