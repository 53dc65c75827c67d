package reporting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// The end of a run waits only if many runs end, and never for long. Nothing else waits.
func TestHowLongEventsGather(t *testing.T) {
	for rate, want := range map[int]time.Duration{50: 0, 120: 50 * time.Millisecond, 20_000: 200 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var g Batch
			for i := range rate {
				g.urgent, g.due = false, nil
				g.add(report{event: run.Event{Type: run.EventFinished}}, time.Duration(i)*time.Second/time.Duration(rate))
			}
			ended := time.Now()
			if !g.urgent {
				<-g.due
			}
			require.Equal(t, want, time.Since(ended), "%d a second", rate)

			g.urgent = false
			g.add(report{event: run.Event{Type: run.EventStarting}}, time.Second)
			require.True(t, g.urgent)
		})
	}
}
