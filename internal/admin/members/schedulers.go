package members

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// schedulerQuiet is the age of its last heartbeat at which a scheduler is unlikely to handle a request soon.
const schedulerQuiet = 5 * time.Second

// NoSchedulerWarning returns the warning for a pause or a skip if no scheduler is running, and otherwise "".
// Workers hold runs ahead of their time, and only a scheduler takes those back.
func NoSchedulerWarning(roster *member.Roster, now time.Time) string {
	if hasScheduler(roster, now) {
		return ""
	}
	return "no scheduler is running, so this takes effect when you start one. Until then, runs that were already sent to workers may still start"
}

// NoScheduler reports whether no scheduler is running, so that a command can say why nothing happens.
// It returns false if the members cannot be read, as with a token for timers.
func NoScheduler(ctx context.Context, from Reader, now time.Time) bool {
	roster, err := from.Members(ctx, Filter{})
	return err == nil && !hasScheduler(&roster, now)
}

// UnprocessedNote returns the note for a list of future runs if no scheduler is running, and otherwise "".
// The list then lacks the timers and runs that were requested since it stopped.
func UnprocessedNote(ctx context.Context, from Reader, now time.Time) string {
	if !NoScheduler(ctx, from, now) {
		return ""
	}
	return "no scheduler is running, so timers and runs that were requested since it stopped are not listed, and do not start"
}

// hasScheduler reports whether a live scheduler has sent a heartbeat in the last
// five seconds, and so is likely to handle a request soon.
func hasScheduler(roster *member.Roster, now time.Time) bool {
	return slices.ContainsFunc(roster.Members, func(m member.Listed) bool {
		return m.Role == member.RoleScheduler && m.Status == member.StatusLive && now.Sub(m.HeardAt()) < schedulerQuiet
	})
}
