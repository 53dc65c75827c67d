package runs

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestRunFilters(t *testing.T) {
	berlin, err := tzdata.Load("Europe/Berlin")
	require.NoError(t, err)
	runs, err := searchOf(view.RunQuery{State: "failed", ExitCode: "3", From: "2026-10-25", To: "2026-10-25"}, view.Clock{Zone: berlin})
	require.NoError(t, err)
	require.Equal(t, 25*time.Hour, runs.To.Sub(runs.From), "a day on which the clock goes back")
	require.ElementsMatch(t, []run.State{run.StateFailed, run.StateTimedOut, run.StateLost, run.StateDead}, runs.States)
	require.Equal(t, 3, runs.ExitCode.Int())
	for _, wrong := range []view.RunQuery{{State: "x"}, {ExitCode: "x"}, {From: "1.5.2026"}, {To: "x"}, {Label: "x"}} {
		_, err := searchOf(wrong, view.Clock{Zone: time.UTC})
		require.Equal(t, 400, site.StatusOf(err), fmt.Sprint(wrong))
	}
}
