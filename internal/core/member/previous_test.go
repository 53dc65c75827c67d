package member_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Each process of a crash loop finds only the last heartbeat of its predecessor, because of compaction.
func TestCrashLoopKeepsWhatWasAnnounced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const lives = 60
		announcing := rapid.SliceOfN(rapid.Int64Range(1, lives), 0, 20).Draw(t, "announcing")
		search := member.NewFinder([]string{"w"})
		var last member.Member
		for life := int64(1); life <= lives; life++ {
			b := member.Heartbeat{ID: "w", Role: member.RoleWorker, Incarnation: 10 * life, Seq: 1}
			if life > 1 {
				b.Previous = last.Announcements()
			}
			if slices.Contains(announcing, life) {
				b.Claims.Announced = []run.Row{{1, 1}}
			}
			require.LessOrEqual(t, len(b.Previous), member.MaxPrevious)
			var compacted member.View
			compacted.Observe(0, b)
			last, _ = compacted.Find("w")
			search.Observe(0, b)
		}

		found := search.Workers()["w"]
		for life := int64(1); life <= lives; life++ {
			announced := slices.Contains(announcing, life)
			require.True(t, found.Heard(10*life))
			require.Equal(t, announced, found.Announces(10*life, 1))
			if last.Heard(10 * life) {
				require.Equal(t, announced, last.Announces(10*life, 1))
			} else {
				require.GreaterOrEqual(t, len(announcing), member.MaxPrevious)
			}
		}
		require.False(t, last.Heard(9), "nobody has seen that incarnation")
	})
}
