package member

import "github.com/belfry-cron/belfry/internal/core/job"

// PreviousRelease is the oldest release whose members can run beside this one.
const PreviousRelease = "0.12"

// TooOld reports whether the member is of a release before PreviousRelease. A worker in another language may read
// fewer versions on purpose. Unlike Belfry's own, it names no time zone data.
func (b *Heartbeat) TooOld() bool {
	isBelfry := b.Role == RoleScheduler || b.Zones != ""
	return isBelfry && !b.CanRead(job.Version11)
}

// TooOld returns the latest heartbeats of the live schedulers that are older than PreviousRelease, by name.
func TooOld(schedulers []Member) map[string]Heartbeat {
	old := map[string]Heartbeat{}
	for i := range schedulers {
		m := &schedulers[i]
		if m.TooOld() && m.Status == StatusLive {
			old[m.ID] = m.Heartbeat
		}
	}
	return old
}
