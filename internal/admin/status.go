package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Level says how well an installation is.
type Level string

// The levels. LevelEmpty means that there are no jobs and no problems.
const (
	LevelEmpty   Level = "empty"
	LevelOK      Level = "ok"
	LevelWarning Level = "warning"
	LevelError   Level = "error"
)

// Status is what the overview page and `belfry status` say about the jobs that the caller may see.
type Status struct {
	Level    Level  `json:"level" enum:"empty,ok,warning,error"`
	Sentence string `json:"sentence"`
	Counts   Counts `json:"counts"`

	Problems []Problem     `json:"problems" doc:"Problems that prevent jobs from running or being updated, or workers from receiving runs."`
	Jobs     []JobTrouble  `json:"jobs" doc:"The first 8 jobs of each condition. The totals are in counts."`
	Stalled  []StalledJobs `json:"stalled,omitempty" doc:"The first 100 stalled jobs, by cause. The first 8 causes are also in problems."`
	Locks    []Lock        `json:"locks,omitempty" doc:"The locks that are held."`
	// Drained workers do not change the level.
	Drained []member.Drain `json:"drained,omitempty" doc:"Workers that do not start runs until they are undrained."`
	// Held only changes it if a hold is forgotten. Expiring and RetryError never do.
	Held       []HeldJobs  `json:"held,omitempty" doc:"The holds of jobs, the forgotten ones first."`
	Expiring   Expiring    `json:"expiring,omitzero" required:"false" doc:"What expires soon or has expired, and then stops work."`
	RetryError *RetryError `json:"retry_error,omitzero" required:"false" doc:"The most common error of the jobs that wait for a retry."`

	// Actions are those that the remedies of Problems advise.
	Actions advice.Index `json:"-"`
}

// MaxTroubled is how many jobs of each condition a Status lists.
const MaxTroubled = 8

// Counts are the figures from which Summary makes its sentence.
type Counts struct {
	Jobs        int `json:"jobs"`
	Failing     int `json:"failing" doc:"Jobs whose last run failed."`
	Blocked     int `json:"blocked" doc:"Jobs with a run that is blocked, or was skipped, because of a dependency."`
	Late        int `json:"late" doc:"Jobs with a run that is more than a minute overdue."`
	Unmet       int `json:"not_in_time" doc:"Jobs that miss done_by or expect_success_within."`
	Stalled     int `json:"stalled,omitzero" required:"false" doc:"Jobs that are not doing their work, and have a command in the way or no other condition."`
	Held        int `json:"held,omitzero" required:"false" doc:"Jobs with a hold."`
	Forgotten   int `json:"held_too_long,omitzero" required:"false" doc:"Those of them with a hold that has no end, and has lasted for an hour or cost a due time."`
	Retrying    int `json:"retrying,omitzero" required:"false" doc:"Jobs with a run that waits for a retry."`
	Ended       int `json:"calendar_ended,omitzero" required:"false" doc:"Jobs whose calendars have ended."`
	Paused      int `json:"paused"`
	Aside       int `json:"set_aside"`
	Running     int `json:"running" doc:"Runs that have started and not ended."`
	Dead        int `json:"dead" doc:"Open dead letters of the last 24 hours."`
	Hosts       int `json:"hosts_to_renew,omitzero" required:"false" doc:"Hosts whose join files do not work, or expire within 30 days."`
	Partial     int `json:"partial,omitzero" required:"false" doc:"Jobs whose last run failed on a host, or was skipped while it waited for other hosts or a lock."`
	Undelivered int `json:"notice_problems,omitzero" required:"false" doc:"Problems that keep notices from arriving."`
	AtShare     int `json:"at_share,omitzero" required:"false" doc:"Jobs that have stuck runs, or have used up their budget of output. One with both counts twice."`
	PartsDown   int `json:"parts_down,omitzero" required:"false" doc:"Optional parts that do not work, such as the history or single sign-on."`

	ShortOfMemory bool `json:"short_of_memory,omitzero" required:"false" doc:"A worker delays starts because it is short of memory."`

	Unserved  []string `json:"clusters_without_worker,omitempty"`
	HostsDown []string `json:"hosts_down,omitempty" doc:"Hosts that are down, and on which a job with each: worker should run."`
}

// Problem is a finding of package diagnosis.
type Problem struct {
	Check   string `json:"check"`
	Problem string `json:"wrong"`
	Remedy  string `json:"do"`
}

// Condition is a way in which a job needs attention.
type Condition string

// The conditions.
const (
	ConditionFailing Condition = "failing"
	ConditionBlocked Condition = "blocked"
	ConditionLate    Condition = "late"
	ConditionUnmet   Condition = "not_in_time"
)

// JobTrouble is a job that needs attention.
type JobTrouble struct {
	Job       string    `json:"job"`
	Condition Condition `json:"condition" enum:"failing,late,not_in_time,blocked"`
	Run       run.ID    `json:"run,omitempty" doc:"The last run that failed, or one that a dependency blocks or has caused to be skipped."`
	Why       string    `json:"why"`
}

// Summary returns the level and a headline about all jobs. stopped says that a problem keeps jobs
// from running or changing.
func (c *Counts) Summary(stopped bool) (Level, string) {
	worse, warn := c.sentences()
	notes := c.notes()
	switch {
	case c.Jobs > 0 && len(worse) > 0:
		return LevelError, strings.Join(slices.Concat(worse, warn, notes), " ")
	case stopped:
		return LevelError, "A problem prevents jobs from running or being updated."
	case c.Jobs == 0 && c.Hosts+c.Dead+c.PartsDown > 0:
		return LevelWarning, strings.Join(warn, " ")
	case c.Jobs == 0:
		return LevelEmpty, "There are no jobs yet."
	case len(warn) > 0:
		return LevelWarning, "No jobs are failing. " + strings.Join(slices.Concat(warn, notes), " ")
	case len(notes) > 0:
		return LevelOK, strings.Join(notes, " ")
	case c.Jobs == 1:
		return LevelOK, "The job is fine: it is neither failing nor late."
	}
	return LevelOK, fmt.Sprintf("All %s are fine: none is failing or late.", counted(c.Jobs, "job"))
}

// Headline is like Summary, but has only the sentences about problems. It leaves out dead letters,
// because their jobs may have recovered.
func (s *Status) Headline() (Level, string) {
	c := s.Counts
	c.Dead = 0
	worse, warn := c.sentences()
	switch {
	case s.Level == LevelError && c.Jobs > 0 && len(worse) > 0:
		return LevelError, strings.Join(slices.Concat(worse, warn), " ")
	case s.Level != LevelWarning:
		return s.Level, s.Sentence
	case len(warn) > 0:
		return LevelWarning, strings.Join(warn, " ")
	}
	return c.Summary(false)
}

// sentences returns what makes the level an error, and what a warning.
func (c *Counts) sentences() (worse, warn []string) {
	switch {
	case c.Failing == 1 && c.Jobs == 1:
		worse = append(worse, "1 job is failing.")
	case c.Failing > 0:
		worse = append(worse, fmt.Sprintf("%d of %d jobs %s failing.", c.Failing, c.Jobs, isOrAre(c.Failing)))
	}
	worse = appendCount(worse, c.Blocked, "1 job is blocked by a dependency.", "%d jobs are blocked by dependencies.")
	worse = appendCount(worse, c.Aside, "1 job is stopped by an error.", "%d jobs are stopped by errors.")
	for _, cluster := range c.Unserved {
		worse = append(worse, "Cluster "+cluster+" has no worker, so its jobs cannot run.")
	}
	failures := "%d failures from the last 24 hours need attention (belfry dead list)."
	if c.Dead >= MaxTotal {
		failures = "At least " + failures
	}
	warn = appendCount(warn, c.AtShare, "1 job has stuck runs or too much output.", "%d jobs have stuck runs or too much output.")
	warn = appendCount(warn, c.Stalled, "1 job is stalled.", "%d jobs are stalled.")
	warn = appendCount(warn, c.Forgotten, "1 job is held, and its hold may be forgotten.", "%d jobs are held, and their holds may be forgotten.")
	warn = appendCount(warn, c.Partial,
		"The last run of 1 job was incomplete or skipped, because of a host or a lock.",
		"The last runs of %d jobs were incomplete or skipped, because of hosts or locks.")
	warn = appendCount(warn, c.Late, "1 job is late.", "%d jobs are late.")
	warn = appendCount(warn, c.Unmet, "1 job is missing its deadline for a successful run.", "%d jobs are missing their deadlines for a successful run.")
	warn = appendCount(warn, len(c.HostsDown), "1 host is down.", "%d hosts are down.")
	warn = appendCount(warn, c.Dead, "1 failure from the last 24 hours needs attention (belfry dead list).", failures)
	warn = appendCount(warn, c.Hosts, "The join file of 1 host needs attention.", "The join files of %d hosts need attention.")
	warn = appendCount(warn, c.PartsDown, "1 optional part is down.", "%d optional parts are down.")
	if c.ShortOfMemory {
		warn = append(warn, "A worker is short of memory, and delays starts.")
	}
	return worse, warn
}

// notes returns what does not change the level, although not all jobs are fine.
func (c *Counts) notes() []string {
	notes := appendCount(nil, c.Retrying, "1 job is waiting for a retry.", "%d jobs are waiting for a retry.")
	if c.Forgotten > 0 {
		notes = appendCount(notes, c.Held-c.Forgotten, "1 other job is held.", "%d other jobs are held.")
	} else {
		notes = appendCount(notes, c.Held, "1 job is held.", "%d jobs are held.")
	}
	return appendCount(notes, c.Ended, "1 job will never run again, because its calendar has ended.", "%d jobs will never run again, because their calendars have ended.")
}

// appendCount appends the sentence for n things, unless n is 0. plural is a format for n.
func appendCount(sentences []string, n int, singular, plural string) []string {
	switch n {
	case 0:
		return sentences
	case 1:
		return append(sentences, singular)
	}
	return append(sentences, fmt.Sprintf(plural, n))
}

// counted returns "1 job" or "2 jobs".
func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// WhyNotInTime says which deadline a job has missed. If it has sent a notice, that also has the cause. missed may be nil.
func WhyNotInTime(ctx context.Context, from Reader, name string, missed *jobstate.Deadline, now time.Time, words func(*run.Notice) string) (string, error) {
	page, err := from.Notices(ctx, EntryFilter{Job: name, Page: Page{Limit: 100}})
	if err != nil {
		return "", fmt.Errorf("reading the notices of %s: %w", name, err)
	}
	for _, n := range slices.Backward(JoinNotices(page.Entries)) {
		aboutDeadline := n.When == job.WhenNotDone || n.When == job.WhenNoSuccess
		current := missed == nil || n.Until.Equal(missed.Until)
		if aboutDeadline && current {
			n.At = instant.Latest(n.At, now) // a deadline that was at risk may have passed since
			return words(&n.Notice), nil
		}
	}
	if missed == nil {
		return "has not succeeded in time", nil
	}
	// Without a notice, it is not known whether done_by was missed or only seemed out of reach.
	return words(&run.Notice{When: job.WhenNoSuccess, Host: missed.Host, Since: missed.Success, Until: missed.Until}), nil
}

// FailureText says why an attempt failed. The last line of output comes first only if the command
// ended by itself, because it is not the cause of a timeout, a kill or an HTTP status. o may be nil.
func FailureText(o *run.Outcome) string {
	if o.Cause() == "" || o.Status != "" || run.ShortWhy("", o) != o.Cause() {
		return cmp.Or(run.Why("", o), "the last run failed")
	}
	return o.Cause() + " (last output; " + run.Why("", o.WithoutOutput()) + ")"
}
