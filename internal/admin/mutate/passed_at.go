package mutate

import (
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// PassedAt returns a warning if a change gives a job an @at whose time has passed, and otherwise "".
func PassedAt(c *admin.Change, now time.Time) string {
	if !strings.Contains(strings.ToLower(c.Job.Schedule), "@at") || c.Before != nil && c.Before.Schedule == c.Job.Schedule {
		return ""
	}
	s, _ := c.Job.Compile() // nil for an invalid one, which is refused elsewhere
	switch at, once := s.Once(); {
	case !once || at.After(now):
		return ""
	case now.Sub(at) > shard.PastAtWindow:
		return "its time has passed, so it will not run; give it a later time, or use belfry run"
	}
	return "its time has just passed; it runs now, unless its catch_up forbids that or it may have run already"
}

// warnOfPassedAt adds those warnings to changes.
func warnOfPassedAt(changes []admin.Change, now time.Time) {
	for i := range changes {
		if warning := PassedAt(&changes[i], now); warning != "" {
			changes[i].Warning = strings.TrimPrefix(changes[i].Warning+"; "+warning, "; ")
		}
	}
}
