package diagnosis

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// checkTimers returns a problem if a scheduler has jobs with timers, but cannot read the topics for them, so that no timer fires.
func checkTimers(f *Facts) []problem {
	if !slices.ContainsFunc(f.live(member.RoleScheduler), func(m member.Listed) bool { return m.TimersWait }) {
		return nil
	}
	return []problem{{
		"timers do not fire, because a scheduler cannot read their topics",
		`see the scheduler's log. If the topics are missing, run "belfry topics create --timers". If access is denied, grant the rights that "belfry acls scheduler" prints`,
	}}
}
