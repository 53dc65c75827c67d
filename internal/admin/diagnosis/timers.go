package diagnosis

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// timers finds schedulers that have jobs with timers, and cannot read the topics for them.
func (f *Facts) timers() []problem {
	if !slices.ContainsFunc(f.live(member.RoleScheduler), func(m member.Listed) bool { return m.TimersWait }) {
		return nil
	}
	return []problem{{
		"timers do not fire, because a scheduler cannot read their topics",
		"belfry topics create --timers, and belfry acls scheduler; the scheduler's log has the cause",
	}}
}
