package member

import "github.com/belfry-cron/belfry/internal/core/job"

// PreviousRelease is the oldest release whose schedulers can run beside this one.
const PreviousRelease = "0.12"

// TooOld returns the latest heartbeats of the live schedulers that are older than PreviousRelease, by name.
func TooOld(schedulers []Member) map[string]Heartbeat {
	old := map[string]Heartbeat{}
	for i := range schedulers {
		m := &schedulers[i]
		if !m.CanRead(job.Version11) && m.Status == StatusLive {
			old[m.ID] = m.Heartbeat
		}
	}
	return old
}
