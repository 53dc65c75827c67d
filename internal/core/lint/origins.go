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
		return !slices.ContainsFunc(rule.When, func(when job.When) bool {
			return when != job.WhenMissed && when != job.WhenSkipped && when != job.WhenStalled
		})
	})
	const blackouts, late = "to delay timers, use blackouts", "a late timer always fires; to ignore it, let the job check the due time that it receives"
	return []dueTimeField{
		{name: "jitter", set: j.Jitter > 0, forTimers: "to spread those runs, set timers.rate"},
		{name: "only_on", set: len(j.OnlyOn) > 0, forTimers: blackouts},
		{name: "except_on", set: len(j.ExceptOn) > 0, forTimers: blackouts},
		{name: "start_deadline", set: j.StartDeadline > 0, forTimers: late},
		{name: "catch_up", set: true, forTimers: late},
		{name: "done_by", set: j.DoneBy != "", forTimers: `to be notified of late ones, use notify with "when: late"`},
		{name: "notify", set: notifiesOfSkips, forTimers: `timers are never missed or skipped; use "when: late" or "when: failed"`},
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
			what = `a rule for "missed" or "skipped"`
		}
		switch {
		case !f.set:
		case s.Timers != nil:
			report(f.name, what+" has no effect on runs that are started by timers", f.forTimers)
		case !scheduled:
			report(f.name, what+" has no effect: the job only runs on request", fmt.Sprintf("remove it, or give the job %q a schedule", c.origin(s.Job).Name))
		}
	}
	if s.Timers != nil && (s.Overlap == job.OverlapSkip || s.Overlap == job.OverlapReplace) {
		report("overlap", fmt.Sprintf("%q has no effect on runs that are started by timers", s.Overlap), `they wait for their turn, as with "overlap: queue"`)
	}
	if s.Timers != nil && s.DependsOnPast && scheduled { // NoPast reports the others
		report("depends_on_past", "depends_on_past has no effect on runs that are started by timers", `to run them one at a time, set "overlap: queue"`)
	}
	if s.Timers == nil && len(s.Blackouts) > 0 && !scheduled {
		report("blackouts", `the job has no schedule, so blackouts only delay its runs from "belfry run --at"`, "remove them, or give the job a schedule")
	}
	if s.NeedsTimeout > 0 && !s.Waits() {
		report("needs_timeout", "needs_timeout has no effect, because the job has no dependencies", "remove it; to limit how late a run starts, set start_deadline")
	}
	occasions(s.Job, report)
	if scheduled {
		c.deadline(s)
	}
}

// occasions finds the notices that a job can never send.
func occasions(j *job.Job, report func(field, message, hint string)) {
	if j.NotifiesOn(job.WhenNoSuccess) && j.ExpectSuccessWithin == 0 {
		report("notify", `the notice "no_success" is never sent, because the job has no expect_success_within`, "add it, as in expect_success_within: 26h")
	}
	if j.NotifiesOn(job.WhenNotDone) && j.DoneBy == "" {
		report("notify", `the notice "not_done" is never sent, because the job has no done_by`, `add it, as in done_by: "06:00"`)
	}
	trouble := func(when job.When) bool {
		return when.Lasts() && j.NotifiesOn(when)
	}
	if j.NotifiesOn(job.WhenRecovered) && !slices.ContainsFunc(job.Whens(), trouble) {
		report("notify", `the notice "recovered" is never sent, because it only follows a notice about a problem, and the job has no rule for one`, `write "when: [failing, recovered]"`)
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
			fmt.Sprintf("start_deadline also applies after an outage, so runs that are more than %s late are skipped", plain(s.CatchUp.Window)),
			"to start the latest one anyway, write catch_up: {policy: last, window: 1h}")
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
			c.found(s, NeedsTimers, needField(i), fmt.Sprintf("this job does not run after those runs of the job %q that are started by timers, because they do not count for dependencies", up.Name),
				fmt.Sprintf("let %q set a timer for the next step, or use notify for its failures", up.Name))
		case s.Timers != nil && !c.mayHaveDueTimes(up):
			c.found(s, TimersWithNeeds, needField(i), fmt.Sprintf("this job's timers would wait for a scheduled run of the job %q, which has no schedule", up.Name),
				fmt.Sprintf("give the job %q a schedule, or remove the dependency", c.origin(up).Name))
		}
	}
	if s.Timers != nil && s.Follows() != "" && c.mayHaveDueTimes(s.Job) {
		c.found(s, TimersWithNeeds, needField(0), fmt.Sprintf("this job runs not only for its timers, but also after each scheduled run of the job %q, without a timer key", s.Follows()),
			"let the job handle an empty key, or remove the dependency")
	}
}
