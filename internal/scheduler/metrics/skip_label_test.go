package metrics

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestWhatAHoldCostsCountsAsMissed(t *testing.T) {
	for i, c := range []struct {
		ev   run.Event
		want string
	}{
		{run.Event{Type: run.EventEnded, State: run.StateSkipped, Reason: "held: deploy"}, "missed"},
		{run.Event{Type: run.EventEnded, State: run.StateCancelled, Reason: "replaced", LostInHold: true}, "missed"},
		{run.Event{Type: run.EventSkipped, State: run.StateSkipped, Reason: "queue_full", LostInHold: true}, "missed"},
		{run.Event{Type: run.EventSkipped, State: run.StateSkipped, Reason: "queue_full"}, "queue_full"},
		{run.Event{Type: run.EventEnded, State: run.StateCancelled, Reason: "replaced"}, ""},
		{run.Event{Type: run.EventDeferred, Reason: "held: deploy"}, ""},
	} {
		require.Equal(t, c.want, skipLabel(&c.ev), "case %d", i)
	}
}
