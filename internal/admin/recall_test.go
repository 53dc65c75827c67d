package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func claimedRun(job string, due time.Time) ledger.Run {
	return ledger.Run{
		ID: run.NewID(job, due, ""), Job: job, Due: due, Trigger: run.TriggerSchedule, State: run.StateClaimed,
		Attempts: []ledger.Attempt{{Number: 1}},
	}
}

// waitForRecalls waits for recalls whose runs are gone after a time. It returns the warnings and how long that took.
func waitForRecalls(t *testing.T, runs []ledger.Run, goneAfter time.Duration, all ...admin.Recall) ([]string, time.Duration) {
	t.Helper()
	began := time.Now()
	var recalls admin.Recalls
	recalls.Add(func(context.Context, []admin.Recall) ([]ledger.Run, error) {
		if time.Since(began) >= goneAfter {
			return nil, nil
		}
		return runs, nil
	}, all...)
	warnings := recalls.Warnings(t.Context())
	return warnings, time.Since(began)
}

func TestChangeWaitsOnlyForRunsThatItStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		due := time.Now().Add(time.Hour)
		staged := claimedRun("a", due)
		requested, started, retry, timer := staged, staged, staged, staged
		timer.Trigger, timer.TimerKey = run.TriggerManual, "k"
		requested.Trigger, started.State, retry.Attempts = run.TriggerManual, run.StateStarted, []ledger.Attempt{{Number: 2}}
		for name, c := range map[string]struct {
			recall admin.Recall
			run    ledger.Run
			warns  bool
		}{
			"pause":                   {admin.Recall{Cause: admin.ByPause}, staged, true},
			"pause that ends before":  {admin.Recall{Cause: admin.ByPause, At: due}, staged, false},
			"pause and requested run": {admin.Recall{Cause: admin.ByPause}, requested, false},
			"pause and retry":         {admin.Recall{Cause: admin.ByPause}, retry, false},
			"skip":                    {admin.Recall{Cause: admin.BySkip, At: due}, staged, true},
			"skip of another time":    {admin.Recall{Cause: admin.BySkip, At: due.Add(time.Second)}, staged, false},
			"pause and timer":         {admin.Recall{Cause: admin.ByPause}, timer, true},
			"edit":                    {admin.Recall{Cause: admin.ByEdit}, staged, true},
			"edit and requested run":  {admin.Recall{Cause: admin.ByEdit}, requested, true},
			"edit after a start":      {admin.Recall{Cause: admin.ByEdit}, started, false},
			"cancel":                  {admin.Recall{Cause: admin.ByCancel, Runs: []run.ID{staged.ID}}, requested, true},
			"cancel of another run":   {admin.Recall{Cause: admin.ByCancel, Runs: []run.ID{"other"}}, staged, false},
			"deletion and retry":      {admin.Recall{Cause: admin.ByDeletion}, retry, true},
			"deletion after a start":  {admin.Recall{Cause: admin.ByDeletion}, started, false},
		} {
			c.recall.Job = "a"
			warnings, took := waitForRecalls(t, []ledger.Run{c.run, claimedRun("b", due)}, time.Hour, c.recall)
			require.Equal(t, c.warns, len(warnings) > 0, name)
			require.Equal(t, c.warns, took > 0, name)
		}
	})
}

func TestChangesShareOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		due := time.Now().Add(time.Minute)
		runs := []ledger.Run{claimedRun("a", due), claimedRun("b", due), claimedRun("b", due.Add(time.Second))}
		recalls := []admin.Recall{{Job: "a", Cause: admin.ByEdit}, {Job: "b", Cause: admin.ByPause}}

		warnings, took := waitForRecalls(t, runs, 250*time.Millisecond, recalls...)
		require.Empty(t, warnings)
		require.Less(t, took, time.Second)

		warnings, took = waitForRecalls(t, runs, time.Hour, recalls...)
		require.Len(t, warnings, 2)
		require.Contains(t, warnings[0], "run "+string(runs[0].ID[:8])+" of a may still start with the old settings")
		require.Contains(t, warnings[1], "2 runs of b may still start, because the pause is not confirmed")
		require.Equal(t, 5*time.Second, took)
	})
}

func TestChangeWarnsOfARunThatStartsDuringTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		staged := claimedRun("a", time.Now().Add(time.Second))
		started, dispatchedAgain, succeeded, skipped := staged, staged, staged, staged
		started.State = run.StateStarted
		dispatchedAgain.State, dispatchedAgain.Fence = run.StateStarted, 2
		succeeded.State, succeeded.EndedAt = run.StateSucceeded, staged.Due
		skipped.State, skipped.EndedAt = run.StateSkipped, staged.Due
		for name, c := range map[string]struct {
			cause admin.RecallCause
			later ledger.Run
			warns bool
		}{
			"pause":          {admin.ByPause, started, true},
			"skip":           {admin.BySkip, succeeded, true},
			"edit":           {admin.ByEdit, started, true},
			"edit in time":   {admin.ByEdit, dispatchedAgain, false},
			"pause in time":  {admin.ByPause, skipped, false},
			"deletion after": {admin.ByDeletion, succeeded, true},
		} {
			recall, looks := admin.Recall{Job: "a", Cause: c.cause}, []ledger.Run{staged, c.later}
			if c.cause == admin.BySkip {
				recall.At = staged.Due
			}
			var recalls admin.Recalls
			recalls.Add(func(context.Context, []admin.Recall) (runs []ledger.Run, _ error) {
				runs, looks = looks[:1], looks[1:]
				return runs, nil
			}, recall)
			require.Equal(t, c.warns, strings.Contains(strings.Join(recalls.Warnings(t.Context()), ""), "has started"), name)
		}
	})
}

func TestChangeDoesNotNeedTheRightToReadRuns(t *testing.T) {
	var recalls admin.Recalls
	recalls.Add(func(context.Context, []admin.Recall) ([]ledger.Run, error) { return nil, errors.New("denied") }, admin.Recall{Job: "a", Cause: admin.ByDeletion})
	require.Empty(t, recalls.Warnings(t.Context()))
}
