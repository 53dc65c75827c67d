package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

func snapshotOf(id string) shard.Heartbeats {
	return shard.Heartbeats{Workers: []member.Member{{Heartbeat: member.Heartbeat{ID: id}}}}
}

// TestAWaitingSnapshotIsNotReplaced checks that a shard that is always slightly
// behind its events gets each membership snapshot before it accepts the next one.
func TestAWaitingSnapshotIsNotReplaced(t *testing.T) {
	in := shard.NewIntake(0)
	for _, round := range []struct {
		snapshot string
		end      int64
	}{{"first", 10}, {"second", 20}} {
		require.True(t, in.Listens())
		in.TakeSnapshot(snapshotOf(round.snapshot), round.end)
		in.Take(nil, shard.Offsets{Events: round.end - 1})
		require.Equal(t, []shard.Input{shard.EventsRead{Next: round.end - 1}}, in.Next(0))
		require.False(t, in.Listens())
		require.EqualValues(t, 1, in.Lag())
		in.Take(nil, shard.Offsets{Events: round.end})
		require.Equal(t, []shard.Input{shard.EventsRead{Next: round.end}, snapshotOf(round.snapshot)}, in.Next(0))
	}
}

// TestTransactionsAreApartWhereTheLeadHidesIt checks the pause between
// transactions with a long lead. Inputs wait for its end. Without inputs, the
// next decision of the shard determines the wait.
func TestTransactionsAreApartWhereTheLeadHidesIt(t *testing.T) {
	idle := shard.New(shard.Config{}, nil)
	for lead, rest := range map[time.Duration]time.Duration{0: 0, 30 * time.Second: 150 * time.Millisecond} {
		in := shard.NewIntake(lead)
		in.Begin(time.Second)
		now := 1100 * time.Millisecond
		_, ok := in.Wait(idle, midnight(), now)
		require.False(t, ok, "nothing to wait for")
		in.Take([]shard.Input{shard.JobsLoaded{}}, shard.Offsets{Jobs: 7})
		wait, ok := in.Wait(idle, midnight(), now)
		require.True(t, ok)
		require.Equal(t, rest, wait)
	}
}

// TestOffsetsAreSavedWithTheStepThatHadThem checks that inputs that arrive
// during a transaction do not count as committed by it.
func TestOffsetsAreSavedWithTheStepThatHadThem(t *testing.T) {
	in, decided := shard.NewIntake(0), &shard.Effects{Events: []run.Event{{}}}
	in.Resume(shard.Offsets{Jobs: 5})
	in.Take(nil, shard.Offsets{Jobs: 6})
	in.Next(0)
	in.Take(nil, shard.Offsets{Jobs: 7})
	require.EqualValues(t, 6, in.Read.Jobs)
	require.True(t, in.Positions(decided))
	in.Committed(&shard.Effects{}, 0)
	require.False(t, in.Positions(decided))
	in.Next(0)
	require.EqualValues(t, 7, in.Read.Jobs)
	require.True(t, in.Positions(decided))
}
