package conformance

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPatternKeepsAPauseThatNoSchedulerHasRead(t *testing.T) {
	conform(t, func(w *world) {
		w.apply("jobs: [{name: db/stopped, command: 'true'}, {name: db/other, command: 'true'}]")
		w.belfry("pause", "db/stopped")
		w.belfry("pause", "db/*", "--for", "1h")
		w.belfry("mute", "db/*", "--for", "1h")
		w.scheduler("s1")

		for name, ends := range map[string]bool{"db/stopped": false, "db/other": true} {
			var shown string
			w.await("the last request to be read", func() bool {
				shown = w.belfry("show", name, "-o", "json")
				return strings.Contains(shown, "muted_until")
			})
			require.Equal(w.t, ends, strings.Contains(shown, "paused_until"), shown)
		}
	})
}
