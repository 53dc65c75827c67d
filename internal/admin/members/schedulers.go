package members

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// schedulerQuiet is the age of its last heartbeat at which a scheduler is unlikely to handle a request soon.
const schedulerQuiet = 5 * time.Second

// NoSchedulerWarning returns a warning for a request that is to keep runs from starting, or "" if a
// scheduler lives. Workers hold runs ahead of their time, and only a scheduler takes those back.
func NoSchedulerWarning(roster *member.Roster, now time.Time) string {
	if hasScheduler(roster, now) {
		return ""
	}
	return "no scheduler is running, so this takes effect when you start one. Until then, runs that were already sent to workers may still start"
}

// NoScheduler reports whether no scheduler lives. It returns false if the members cannot be read, as with a token for timers.
func NoScheduler(ctx context.Context, from Reader, now time.Time) bool {
	roster, err := from.Members(ctx, Filter{})
	return err == nil && !hasScheduler(&roster, now)
}

// UnprocessedNote says that a list of future runs lacks recent requests, or returns "".
func UnprocessedNote(ctx context.Context, from Reader, now time.Time) string {
	if !NoScheduler(ctx, from, now) {
		return ""
	}
	return "no scheduler is running, so timers and runs that were requested since it stopped are not listed, and do not start"
}

func hasScheduler(roster *member.Roster, now time.Time) bool {
	return slices.ContainsFunc(roster.Members, func(m member.Listed) bool {
		return m.Role == member.RoleScheduler && m.Status == member.StatusLive && now.Sub(m.HeardAt()) < schedulerQuiet
	})
}
