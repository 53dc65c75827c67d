package member

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// WhyNoWorker returns the reason to show for a run that waits with run.ReasonNoWorker, given the live
// workers of its cluster. A worker that may not claim runs still sends heartbeats, so starting another would not help.
func WhyNoWorker(live []*Heartbeat) string {
	someMayClaim := slices.ContainsFunc(live, func(w *Heartbeat) bool { return !w.ClaimsDenied })
	if len(live) == 0 || someMayClaim {
		return run.ReasonNoWorker
	}
	return run.Detailed(run.ReasonNoWorker, "Kafka denies access to the workers of the job's cluster")
}
