package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// TestSkew checks that a wrong clock is reported in both directions until it is
// corrected, and that late heartbeats do not matter.
func TestSkew(t *testing.T) {
	now := time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC)
	var k skew
	second := func(behind, late time.Duration) time.Duration {
		now = now.Add(time.Second)
		for id, offset := range map[string]time.Duration{"us": 0, "they": behind} {
			k.observe(&member.Heartbeat{ID: id, At: now.Add(-offset - 5*time.Millisecond)}, now.Add(late))
		}
		return k.snapshot("us")
	}
	window := func(behind, late time.Duration) (last time.Duration) {
		for range 2 * skewWindow {
			last = second(behind, late)
		}
		return last
	}
	require.Zero(t, window(0, 0))
	require.Equal(t, 3*time.Second, window(3*time.Second, 0))
	require.Equal(t, -3*time.Second, window(-3*time.Second, 0))
	require.Zero(t, window(0, 0))
	require.Zero(t, window(0, time.Minute), "everything was late")
	second(0, 0)
	k.observe(&member.Heartbeat{ID: "they", At: now.Add(-time.Minute)}, now)
	require.Zero(t, window(0, 0), "one heartbeat was late")
	require.Zero(t, k.snapshot("nobody"))
}
