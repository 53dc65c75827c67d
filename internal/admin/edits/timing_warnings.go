package edits

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// TimingWarning returns a warning if a change may keep a job from running when its author expects it, and otherwise "".
func TimingWarning(c *Change, now time.Time) string {
	return joinWarnings(passedAt(c, now), shortenedWindow(c))
}

// shortenedWindow returns a warning if an edit lets the job's existing start_deadline shorten its catch-up
// window, or "". That happens at the first edit of a job that release 0.4 has stored.
func shortenedWindow(c *Change) string {
	was, j := c.Before, &c.Job
	if was == nil || was.StartDeadline == 0 || was.CatchUp != job.Default().CatchUp {
		return ""
	}
	if j.CatchUp == was.CatchUp || j.CatchUp.Window != was.StartDeadline+was.Jitter {
		return ""
	}
	return fmt.Sprintf("start_deadline now also applies after an outage; to catch up as before, write catch_up: {policy: last, window: %s}",
		job.FormatDuration(was.CatchUp.Window))
}

// passedAt returns a warning if a change gives a job a one-time schedule (@at) whose time has
// passed, and otherwise "". The job then runs at once, or never.
func passedAt(c *Change, now time.Time) string {
	if !strings.Contains(strings.ToLower(c.Job.Schedule), "@at") || c.Before != nil && c.Before.Schedule == c.Job.Schedule {
		return ""
	}
	s, _ := c.Job.Compile() // nil for an invalid one, which is refused elsewhere
	switch at, once := s.Once(); {
	case !once || at.After(now):
		return ""
	case now.Sub(at) > shard.PastAtWindow:
		return "the scheduled time has passed, so the job will not run. Give it a later time, or use belfry run"
	}
	return "the scheduled time has just passed. The job runs now, unless catch_up forbids that or it may have run already"
}

// warnOfTiming appends the TimingWarning of each change to its Warning.
func warnOfTiming(changes []Change, now time.Time) {
	for i := range changes {
		if warning := TimingWarning(&changes[i], now); warning != "" {
			changes[i].Warning = strings.TrimPrefix(changes[i].Warning+"; "+warning, "; ")
		}
	}
}
