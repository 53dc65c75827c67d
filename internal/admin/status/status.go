package status

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/advice"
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

	Problems []Problem     `json:"problems" doc:"Problems that prevent jobs from running or being updated, or workers from receiving runs."`
	Jobs     []JobTrouble  `json:"jobs" doc:"The first 8 jobs of each condition. The totals are in counts."`
	Stalled  []StalledJobs `json:"stalled,omitempty" doc:"The first 100 stalled jobs, by cause. The first 8 causes are also in problems."`
	Locks    []states.Lock `json:"locks,omitempty" doc:"The locks that are held."`
	// Drained workers do not change the level.
	Drained []member.Drain `json:"drained,omitempty" doc:"Workers that do not start runs until they are undrained."`
	// Held only changes it if a hold is forgotten. Expiring and runs.RetryError never do.
	Held       []HeldJobs       `json:"held,omitempty" doc:"The holds of jobs, the forgotten ones first."`
	Expiring   Expiring         `json:"expiring,omitzero" required:"false" doc:"What expires soon or has expired, and then stops work."`
	RetryError *runs.RetryError `json:"retry_error,omitzero" required:"false" doc:"The most common error of the jobs that wait for a retry."`
	TooOld     string           `json:"too_old,omitempty" doc:"A warning about schedulers and workers that are too old to run beside this release. It does not change the level."`

	// Actions are those that the remedies of Problems advise.
	Actions advice.Index `json:"-"`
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

// Headline returns the level and a shorter headline with only the present problems. It leaves
// out notes, and dead letters, because their jobs may have recovered.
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
