package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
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

	Problems []Problem    `json:"problems" doc:"What keeps jobs from running or changing, and workers from getting runs."`
	Jobs     []JobTrouble `json:"jobs" doc:"The first 8 jobs of each condition."`
	Locks    []Lock       `json:"locks,omitempty" doc:"The locks that are held."`
	// Drained workers do not change the level.
	Drained []member.Drain `json:"drained,omitempty" doc:"The workers that start no runs until they are undrained."`
}

// MaxTroubled is how many jobs of each condition a Status lists.
const MaxTroubled = 8

// Counts are the figures from which Summary makes its sentence.
type Counts struct {
	Jobs        int `json:"jobs"`
	Failing     int `json:"failing" doc:"Jobs whose last run failed."`
	Blocked     int `json:"blocked" doc:"Jobs with a run that is blocked, or a due time that was lost, by a need."`
	Late        int `json:"late" doc:"Jobs with a run that is more than a minute overdue."`
	Unmet       int `json:"not_in_time" doc:"Jobs that miss done_by or expect_success_within."`
	Paused      int `json:"paused"`
	Aside       int `json:"set_aside"`
	Running     int `json:"running" doc:"Runs that have started and not ended."`
	Dead        int `json:"dead" doc:"Open dead letters of the last 24 hours."`
	Hosts       int `json:"hosts_to_renew,omitzero" required:"false" doc:"Hosts whose join files do not work, or expire within 30 days."`
	Partial     int `json:"partial,omitzero" required:"false" doc:"Jobs whose last run failed on a host, or did not get its turn or its lock."`
	Undelivered int `json:"notice_problems,omitzero" required:"false" doc:"Problems that keep notices from arriving."`

	Unserved  []string `json:"clusters_without_worker,omitempty"`
	HostsDown []string `json:"hosts_down,omitempty" doc:"Hosts that are down, and that a job with each expects."`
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
	Run       run.ID    `json:"run,omitempty" doc:"The last run that failed, or one that is blocked or lost."`
	Why       string    `json:"why"`
}

// Summary returns the level and one sentence about all jobs. stopped says that a problem keeps jobs
// from running or changing.
func (c *Counts) Summary(stopped bool) (Level, string) {
	worse, warn := c.clauses()
	switch {
	case c.Jobs > 0 && len(worse) > 0:
		return LevelError, sentence(append(worse, warn...))
	case stopped:
		return LevelError, "Something keeps jobs from running or changing."
	case c.Jobs == 0 && c.Hosts+c.Dead > 0:
		return LevelWarning, sentence(warn)
	case c.Jobs == 0:
		return LevelEmpty, "There are no jobs yet."
	case len(warn) > 0:
		return LevelWarning, sentence(append([]string{"none of " + counted(c.Jobs, "job") + " is failing"}, warn...))
	case c.Jobs == 1:
		return LevelOK, "The job is fine: it is neither failing nor late."
	}
	return LevelOK, fmt.Sprintf("All %s are fine: none is failing or late.", counted(c.Jobs, "job"))
}

// clauses returns what makes the level an error, and what a warning.
func (c *Counts) clauses() (worse, warn []string) {
	if c.Failing > 0 {
		worse = append(worse, fmt.Sprintf("%d of %s %s failing", c.Failing, counted(c.Jobs, "job"), isOrAre(c.Failing)))
	}
	if c.Blocked > 0 {
		worse = append(worse, fmt.Sprintf("%s %s blocked", counted(c.Blocked, "job"), isOrAre(c.Blocked)))
	}
	if c.Aside > 0 {
		worse = append(worse, fmt.Sprintf("%d %s suspended", c.Aside, isOrAre(c.Aside)))
	}
	for _, cluster := range c.Unserved {
		worse = append(worse, cluster+" has no worker")
	}
	if c.Partial > 0 {
		warn = append(warn, counted(c.Partial, "job")+" failed on a host or missed a turn")
	}
	if c.Late > 0 {
		warn = append(warn, fmt.Sprintf("%d %s late", c.Late, isOrAre(c.Late)))
	}
	if c.Unmet > 0 {
		warn = append(warn, fmt.Sprintf("%d will not succeed in time", c.Unmet))
	}
	if n := len(c.HostsDown); n > 0 {
		warn = append(warn, fmt.Sprintf("%s %s down", counted(n, "host"), isOrAre(n)))
	}
	if c.Dead > 0 {
		warn = append(warn, fmt.Sprintf("%s from the last day %s waiting", counted(c.Dead, "dead letter"), isOrAre(c.Dead)))
	}
	if c.Hosts > 0 {
		warn = append(warn, fmt.Sprintf("the access of %s needs attention", counted(c.Hosts, "host")))
	}
	return worse, warn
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

// sentence joins clauses, and begins with a capital.
func sentence(clauses []string) string {
	text := strings.Join(clauses, ", ")
	if i := len(clauses) - 1; i > 0 {
		text = strings.Join(clauses[:i], ", ") + " and " + clauses[i]
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

// WhyNotInTime returns the text of the latest notice that a job does not succeed in time.
func WhyNotInTime(ctx context.Context, from Reader, name string, words func(*run.Notice) string) (string, error) {
	page, err := from.Notices(ctx, EntryFilter{Job: name, Page: Page{Limit: 100}})
	if err != nil {
		return "", fmt.Errorf("reading the notices of %s: %w", name, err)
	}
	for _, n := range slices.Backward(JoinNotices(page.Entries)) {
		if n.When == job.WhenNotDone || n.When == job.WhenNoSuccess {
			return words(&n.Notice), nil
		}
	}
	return "has not succeeded in time", nil
}

// FailureText joins how a run ended and the line of its output that says why. Either may be empty.
func FailureText(ending, cause string) string {
	if ending == "" || cause == "" {
		return cmp.Or(cause, ending, "its last run failed")
	}
	return cause + " (" + ending + ")"
}
