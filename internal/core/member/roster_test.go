package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestRoster checks the zones, the closed clusters with their reasons, and the
// shards without an owner. They only depend on live members.
func TestRoster(t *testing.T) {
	now := time.Unix(1_795_000_000, 0)
	var v member.View
	observe := func(b member.Heartbeat) {
		b.Incarnation, b.Seq = 1, 1
		v.Observe(0, b)
	}
	observe(member.Heartbeat{
		ID: "s", Role: member.RoleScheduler, At: now, Zones: "2025c", Shards: []int32{0, 2},
		Closed: []member.Closed{{Cluster: "c", Reason: run.ReasonNotAuthorized}},
	})
	observe(member.Heartbeat{ID: "a", Role: member.RoleWorker, At: now, Zones: "2025c"})
	observe(member.Heartbeat{ID: "quiet", Role: member.RoleWorker, At: now.Add(-2 * time.Minute), Zones: "2025b"})
	observe(member.Heartbeat{ID: "older", Role: member.RoleWorker, At: now})
	observe(member.Heartbeat{ID: "left", Role: member.RoleWorker, At: now, Zones: "2024a", Leaving: true})

	r := v.Roster(3, false, now)
	require.Equal(t, []string{"2025b", "2025c"}, r.Zones)
	require.Equal(t, []int32{1}, r.Unowned)
	require.Equal(t, []member.ClosedBy{{
		Cluster: "c", By: "s", Reason: run.ReasonNotAuthorized, Why: run.Words(run.ReasonNotAuthorized),
	}}, r.Closed)
	statuses := func(r member.Roster) map[string]member.Status {
		all := map[string]member.Status{}
		for _, m := range r.Members {
			all[m.ID] = m.Status
		}
		return all
	}
	living := map[string]member.Status{
		"s": member.StatusLive, "a": member.StatusLive, "older": member.StatusLive, "quiet": member.StatusSilent,
	}
	require.Equal(t, living, statuses(r))
	living["left"] = member.StatusLeft
	require.Equal(t, living, statuses(v.Roster(3, true, now)))
}

// A removed host cannot learn that its drain has ended, so its last heartbeat still has it.
func TestRosterEndsTheDrainOfAWorkerThatIsOutOfReach(t *testing.T) {
	now := time.Unix(1_795_000_000, 0)
	var v member.View
	for _, b := range []member.Heartbeat{
		{ID: "s", Role: member.RoleScheduler, At: now, Shards: []int32{0}, Drains: []member.Drain{{Worker: "listed"}}},
		{ID: "listed", Role: member.RoleWorker, At: now.Add(-3 * time.Second), Drained: true},
		{ID: "in-touch", Role: member.RoleWorker, At: now.Add(-member.IdleEvery), Drained: true},
		{ID: "removed", Role: member.RoleWorker, At: now.Add(-3 * time.Second), Drained: true},
	} {
		b.Incarnation, b.Seq = 1, 1
		v.Observe(0, b)
	}
	r := v.Roster(1, false, now)
	require.Equal(t, []member.Drain{{Worker: "in-touch"}, {Worker: "listed"}}, r.Drained)
	require.False(t, r.Worker("removed").Drained)
	require.Len(t, v.Roster(2, false, now).Drained, 3, "a shard without an owner may have the drain")
}
