package history

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/fold"
)

func TestHeartbeatsWaitForATransaction(t *testing.T) {
	const members = "belfry.members"
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "h.db")
	d := opened(t, Options{Path: path})
	sent := int64(0)
	send := func(n int) {
		for range n {
			b := member.Heartbeat{ID: "s1", Role: member.RoleScheduler, Incarnation: 1, Seq: sent + 1, At: day().Add(time.Duration(sent) * time.Second)}
			value, err := topic.EncodeHeartbeat(b)
			require.NoError(t, err)
			folded, err := d.Fold(ctx, []Record{{Topic: members, Offset: sent, At: b.At, Key: []byte(b.ID), Value: value}})
			require.NoError(t, err)
			require.Len(t, folded.Changes, 1)
			sent++
		}
	}
	stored := func() int64 {
		offsets, err := OffsetsIn(ctx, path)
		require.NoError(t, err)
		return offsets[members][0]
	}
	walSize := func() int64 {
		info, err := os.Stat(path + "-wal")
		require.NoError(t, err)
		return info.Size()
	}

	before := walSize()
	send(fold.MaxUnwritten - 1)
	require.Equal(t, before, walSize())
	require.Equal(t, sent, d.members.All()[0].Seq)
	offsets, err := d.Offsets(ctx)
	require.NoError(t, err)
	require.Equal(t, sent, offsets[members][0])

	send(1)
	require.Equal(t, sent, stored(), "too many have waited")

	send(3)
	require.EqualValues(t, fold.MaxUnwritten, stored())
	_, err = d.Fold(ctx, runsThat(t, "a", 1, run.StateSucceeded, 0))
	require.NoError(t, err)
	require.EqualValues(t, fold.MaxUnwritten, stored(), "other records do not take them along")

	send(3)
	require.NoError(t, d.Close())
	d = opened(t, Options{Path: path})
	require.Equal(t, sent, stored(), "closing writes them")
	require.Equal(t, sent, d.members.All()[0].Seq)
}

func TestUnwrittenHeartbeatsOfARecreatedTopicLeaveNoOffset(t *testing.T) {
	const members = "belfry.members"
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "h.db")
	d := opened(t, Options{Path: path})
	_, err := d.Fold(ctx, []Record{{Topic: members, Offset: 99, Marker: true}})
	require.NoError(t, err)
	require.NoError(t, d.SetTopicIDs(ctx, TopicIDs{members: 2}, []string{members}))
	require.NoError(t, d.Close())

	offsets, err := opened(t, Options{Path: path}).Offsets(ctx)
	require.NoError(t, err)
	require.Empty(t, offsets)
}
