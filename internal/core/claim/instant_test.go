package claim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// BenchmarkInstant measures the cost of each run if a thousand are due at the same
// instant and the shell reports every event on its own.
func BenchmarkInstant(b *testing.B) {
	const together = 1000
	w := newHalfAMinute()
	for second := 0; b.Loop(); second++ {
		due := w.now.Wall.Add(300 * time.Millisecond)
		polled := make([]claim.Polled, together)
		for i := range polled {
			polled[i] = claim.Polled{Size: 450, Run: run.Run{
				ID: run.ID(fmt.Sprintf("66a0ad2f-e4e6-596f-%04d-%012d", i, second)), Job: fmt.Sprint("report-", i), Cluster: "cluster-a",
				Fence: 1, Attempt: 1, Due: due, NotBefore: due, StagedAt: w.now.Wall,
			}}
		}
		c := w.state.Decide(run.QueueRuns, polled, w.now)
		w.step(claim.ControlRead{Asked: w.now.Mono}, claim.Claimed{Queue: c.Queue, Number: c.Number})
		for started := w.starts; w.starts < started+together || len(w.told) > 0; {
			w.now = claim.Now{Wall: w.now.Wall.Add(time.Millisecond), Mono: w.now.Mono + time.Millisecond}
			told := w.told
			w.told = nil
			for _, in := range told {
				w.step(in)
				w.state.Wake(w.now)
			}
			for at, keys := range w.ends {
				delete(w.ends, at)
				for _, k := range keys {
					w.step(claim.Exited{Key: k, Outcome: run.Outcome{State: run.StateSucceeded}})
					w.state.Wake(w.now)
				}
			}
			w.step(claim.HeartbeatAcked{Sent: w.now.Mono}, claim.ControlRead{Asked: w.now.Mono})
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/together, "µs/run")
}
