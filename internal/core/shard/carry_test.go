package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

func bookkeeping() *shard.Effects {
	return &shard.Effects{
		States: []jobstate.JobState{{Job: "a", Step: 1}, {Job: "b", Step: 1}},
		Events: []run.Event{{Type: run.EventDeferred, Reason: run.ReasonNeeds}},
	}
}

func TestBookkeepingJoinsTheNextTransaction(t *testing.T) {
	in, first := shard.NewIntake(time.Minute), bookkeeping()
	require.False(t, in.Commits(first, false, 0))
	require.True(t, first.Empty(), "nothing may count as committed")
	next := &shard.Effects{States: []jobstate.JobState{{Job: "a", Step: 2}}, Events: []run.Event{{Type: run.EventEnqueued}}}
	require.True(t, in.Commits(next, false, 0))
	require.Equal(t, []jobstate.JobState{{Job: "b", Step: 1}, {Job: "a", Step: 2}}, next.States)
	require.Equal(t, append(bookkeeping().Events, run.Event{Type: run.EventEnqueued}), next.Events)
	require.True(t, in.Positions(next))
	require.False(t, in.Commits(&shard.Effects{}, false, time.Minute), "it is written once")
}

func TestBookkeepingIsCommittedWithinASecond(t *testing.T) {
	in := shard.NewIntake(time.Minute)
	require.False(t, in.Commits(bookkeeping(), false, 0))
	require.False(t, in.Commits(bookkeeping(), false, 600*time.Millisecond))
	wait, ok := in.Wait(shard.New(shard.Config{}, nil), midnight(), 600*time.Millisecond)
	require.True(t, ok)
	require.Equal(t, 400*time.Millisecond, wait)
	var f shard.Effects
	require.True(t, in.Commits(&f, false, time.Second))
	require.Len(t, f.Events, 2)
}

func TestWhatSomebodyWaitsForIsNotCarried(t *testing.T) {
	for name, f := range map[string]*shard.Effects{
		"run":        {Enqueue: []shard.Enqueue{{}}},
		"recall":     {Control: []run.Control{{}}},
		"notice":     {Notices: []run.Notice{{}}},
		"end":        {Events: []run.Event{{Type: run.EventEnded}}},
		"query":      {Signals: []run.Event{{Signal: &run.Signal{Kind: run.SignalQuery}}}},
		"checkpoint": {Checkpoint: true},
		"too much":   {States: make([]jobstate.JobState, 1001)},
	} {
		require.True(t, shard.NewIntake(time.Minute).Commits(f, false, 0), name)
	}
	in := shard.NewIntake(time.Minute)
	in.Take(nil, shard.Offsets{Commands: 1})
	in.Next(0)
	require.True(t, in.Commits(bookkeeping(), false, 0), "the state after a request")
}

func TestStalledShardsHoldOthersUpForASecond(t *testing.T) {
	const ms = time.Millisecond
	require.Zero(t, shard.TurnWait([]time.Duration{0}, 0))
	require.Equal(t, 700*ms, shard.TurnWait([]time.Duration{0, 200 * ms}, 300*ms))
	require.Zero(t, shard.TurnWait([]time.Duration{0, 200 * ms, 1900 * ms}, 2000*ms))
}
