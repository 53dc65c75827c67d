package member

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// PreviousRelease is the oldest release whose schedulers can run beside this one.
const PreviousRelease = "0.11"

// TooOld returns the latest heartbeats of the live schedulers that are older than PreviousRelease, by name.
func TooOld(schedulers []Member) map[string]Heartbeat {
	old := map[string]Heartbeat{}
	for i := range schedulers {
		m := &schedulers[i]
		// Releases 0.10 and 0.11 read the same records, so only their version tells them apart.
		isOlder := !m.CanRead(job.Version10) || strings.HasPrefix(m.Version, "v0.10.")
		if isOlder && m.Status == StatusLive {
			old[m.ID] = m.Heartbeat
		}
	}
	return old
}
