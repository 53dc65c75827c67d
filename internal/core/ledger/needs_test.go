package ledger_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestRunWaitsForNeeds(t *testing.T) {
	l, due := ledger.New(ledger.Options{}), time.Unix(1e9, 0).UTC()
	fold := func(e run.Event) ledger.Run {
		e.Job, e.Run, e.Due, e.At = "load", "r", due, due
		l.Fold(e)
		r, _ := l.Run("r")
		return r
	}
	news := func(need *run.NeedStatus) ledger.Run {
		return fold(run.Event{Type: run.EventDeferred, Reason: run.ReasonNeeds, Until: due.Add(time.Hour), Backfill: "b", Need: need})
	}
	news(nil)
	news(&run.NeedStatus{Job: "rates", Result: run.ResultSucceeded, Verdict: run.VerdictMet})
	pending := run.NeedStatus{Job: "extract", Run: "e", Due: due, Result: run.ResultPending, Verdict: run.VerdictWait}
	r := news(&pending)
	require.True(t, r.AwaitsNeeds())
	require.Equal(t, []run.NeedStatus{pending}, r.Unmet())
	require.Equal(t, "b", r.Backfill)
	require.Len(t, r.Notes, 1, "news would use up the notes")

	released := news(&run.NeedStatus{Job: "extract", Result: run.ResultSucceeded, Verdict: run.VerdictMet})
	require.Empty(t, released.Unmet())
	require.Equal(t, []run.NeedStatus{pending}, r.Unmet(), "an earlier copy")
	released = fold(run.Event{Type: run.EventDeferred, Reason: run.ReasonOverlap})
	require.False(t, released.StoppedByNeeds())

	l.Put(r)
	r = fold(run.Event{Type: run.EventSkipped, Reason: run.Detailed(run.ReasonNeedsTimeout, "silent")})
	require.True(t, r.StoppedByNeeds())
	require.Equal(t, []run.NeedStatus{{Job: "silent", Verdict: run.VerdictWait}, pending}, r.Unmet())
	r = fold(run.Event{Type: run.EventMarked, State: run.StateSucceeded, AskedBy: "ann"})
	require.Equal(t, run.StateSkipped, r.State)
	require.Equal(t, &ledger.Mark{At: due, By: "ann"}, r.Marked)
}

func TestARunThatIsNeverEnqueuedHasItsBackfill(t *testing.T) {
	l, due := ledger.New(ledger.Options{}), time.Unix(1e9, 0).UTC()
	l.Fold(run.Event{Type: run.EventDeferred, Job: "load", Run: "r", Due: due, At: due, Backfill: "b", Reason: "blackout:works"})
	r, _ := l.Run("r")
	require.Equal(t, "b", r.Backfill)
}
