package admin

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// schedulerQuiet is the age of its last heartbeat at which a scheduler is unlikely to handle a request soon.
const schedulerQuiet = 5 * time.Second

// NoSchedulerWarning returns a warning for a request that is to keep runs from starting, or "" if a
// scheduler lives. Workers hold runs ahead of their time, and only a scheduler takes those back.
func NoSchedulerWarning(roster *member.Roster, now time.Time) string {
	lives := slices.ContainsFunc(roster.Members, func(m member.Listed) bool {
		return m.Role == member.RoleScheduler && m.Status == member.StatusLive && now.Sub(m.At) < schedulerQuiet
	})
	if lives {
		return ""
	}
	return "no scheduler is running, so this takes effect when one starts. Runs that workers already hold may start before then"
}
