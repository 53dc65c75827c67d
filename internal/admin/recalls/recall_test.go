package recalls_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/recalls"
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
func waitForRecalls(t *testing.T, runs []ledger.Run, goneAfter time.Duration, all ...recalls.Recall) ([]string, time.Duration) {
	t.Helper()
	began := time.Now()
	var pending recalls.Set
	pending.Add(func(context.Context, []recalls.Recall) ([]ledger.Run, error) {
		if time.Since(began) >= goneAfter {
			return nil, nil
		}
		return runs, nil
	}, all...)
	warnings := pending.Warnings(t.Context())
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
			recall recalls.Recall
			run    ledger.Run
			warns  bool
		}{
			"pause":                   {recalls.Recall{Cause: recalls.ByPause}, staged, true},
			"pause that ends before":  {recalls.Recall{Cause: recalls.ByPause, At: due}, staged, false},
			"pause and requested run": {recalls.Recall{Cause: recalls.ByPause}, requested, false},
			"pause and retry":         {recalls.Recall{Cause: recalls.ByPause}, retry, false},
			"skip":                    {recalls.Recall{Cause: recalls.BySkip, At: due}, staged, true},
			"skip of another time":    {recalls.Recall{Cause: recalls.BySkip, At: due.Add(time.Second)}, staged, false},
			"pause and timer":         {recalls.Recall{Cause: recalls.ByPause}, timer, true},
			"edit":                    {recalls.Recall{Cause: recalls.ByEdit}, staged, true},
			"edit and requested run":  {recalls.Recall{Cause: recalls.ByEdit}, requested, true},
			"edit after a start":      {recalls.Recall{Cause: recalls.ByEdit}, started, false},
			"cancel":                  {recalls.Recall{Cause: recalls.ByCancel, Runs: []run.ID{staged.ID}}, requested, true},
			"cancel of another run":   {recalls.Recall{Cause: recalls.ByCancel, Runs: []run.ID{"other"}}, staged, false},
			"deletion and retry":      {recalls.Recall{Cause: recalls.ByDeletion}, retry, true},
			"deletion after a start":  {recalls.Recall{Cause: recalls.ByDeletion}, started, false},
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
		pending := []recalls.Recall{{Job: "a", Cause: recalls.ByEdit}, {Job: "b", Cause: recalls.ByPause}}

		warnings, took := waitForRecalls(t, runs, 250*time.Millisecond, pending...)
		require.Empty(t, warnings)
		require.Less(t, took, time.Second)

		warnings, took = waitForRecalls(t, runs, time.Hour, pending...)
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
			cause recalls.Cause
			later ledger.Run
			warns bool
		}{
			"pause":          {recalls.ByPause, started, true},
			"skip":           {recalls.BySkip, succeeded, true},
			"edit":           {recalls.ByEdit, started, true},
			"edit in time":   {recalls.ByEdit, dispatchedAgain, false},
			"pause in time":  {recalls.ByPause, skipped, false},
			"deletion after": {recalls.ByDeletion, succeeded, true},
		} {
			recall, looks := recalls.Recall{Job: "a", Cause: c.cause}, []ledger.Run{staged, c.later}
			if c.cause == recalls.BySkip {
				recall.At = staged.Due
			}
			var pending recalls.Set
			pending.Add(func(context.Context, []recalls.Recall) (runs []ledger.Run, _ error) {
				runs, looks = looks[:1], looks[1:]
				return runs, nil
			}, recall)
			require.Equal(t, c.warns, strings.Contains(strings.Join(pending.Warnings(t.Context()), ""), "has started"), name)
		}
	})
}

func TestChangeDoesNotNeedTheRightToReadRuns(t *testing.T) {
	var pending recalls.Set
	pending.Add(func(context.Context, []recalls.Recall) ([]ledger.Run, error) { return nil, errors.New("denied") }, recalls.Recall{Job: "a", Cause: recalls.ByDeletion})
	require.Empty(t, pending.Warnings(t.Context()))
}
