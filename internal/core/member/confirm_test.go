package member_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// TestConfirmed checks that a reader only acts on the status in the log if it
// has not heard the member itself for as long.
func TestConfirmed(t *testing.T) {
	const (
		live, silent, gone, left = member.StatusLive, member.StatusSilent, member.StatusGone, member.StatusLeft
		worker, scheduler        = member.RoleWorker, member.RoleScheduler
	)
	for _, tt := range []struct {
		what    string
		role    member.Role
		said    member.Status
		heard   time.Duration
		unheard time.Duration
		want    member.Status
	}{
		{"a scheduler heard a second ago", scheduler, gone, 10 * time.Second, time.Second, live},
		{"its fourth heartbeat missed as early as it may be", scheduler, gone, 10 * time.Second, 1250 * time.Millisecond, gone},
		{"a scheduler dead before reading began", scheduler, gone, 0, 100 * time.Millisecond, gone},
		{"a worker silent by a burst", worker, silent, 10 * time.Second, time.Second, live},
		{"silent before a worker has given up what it holds", worker, silent, 10 * time.Second, 4 * time.Second, live},
		{"silent for as long", worker, silent, 10 * time.Second, 4250 * time.Millisecond, silent},
		{"gone by a burst", worker, gone, 10 * time.Second, time.Second, live},
		{"gone by a burst, and silent", worker, gone, 10 * time.Second, 20 * time.Second, silent},
		{"gone for as long", worker, gone, 10 * time.Second, 29250 * time.Millisecond, gone},
		{"a worker gone before reading began, just now", worker, gone, 0, time.Second, live},
		{"and for as long as that", worker, gone, 0, 29250 * time.Millisecond, gone},
		{"whoever left said so", worker, left, 10 * time.Second, 0, left},
		{"whoever lives does", worker, live, 10 * time.Second, time.Hour, live},
	} {
		t.Run(tt.what, func(t *testing.T) {
			m, now := member.Said(tt.role, tt.said, member.InLane{tt.said, tt.heard, 1}), tt.heard+tt.unheard
			m = m.Confirmed(member.Reader{Now: now, LastEcho: []time.Duration{now}})
			require.Equal(t, tt.want, m.Status)
			require.Equal(t, tt.want == live && tt.heard != 0, m.Available())
			require.Equal(t, tt.role == worker && tt.want == live && tt.said != live, m.Unconfirmed)
		})
	}
}

// TestConfirmedInStepWithTheLog checks that a reader without a delay sees each
// change of a status at the same time as the log.
func TestConfirmedInStepWithTheLog(t *testing.T) {
	i := newInstallation()
	now := time.Duration(0)
	hear := func(id string, role member.Role) {
		i.seq[id]++
		i.view.ObserveAt(0, member.Heartbeat{ID: id, Role: role, Incarnation: 1, Seq: i.seq[id], At: i.now}, now)
	}
	hear("s2", member.RoleScheduler)
	now += time.Second
	hear("w", member.RoleWorker)
	hear("s2", member.RoleScheduler)
	for range 70 {
		hear("s1", member.RoleScheduler)
		for _, id := range []string{"w", "s2"} {
			m, _ := i.view.Find(id)
			require.Equal(t, m, m.Confirmed(member.Reader{Now: now, LastEcho: []time.Duration{now}}), "%s at %s", id, now)
		}
		now += member.SchedulerEvery
		i.now = i.now.Add(member.SchedulerEvery)
	}
	require.Equal(t, member.StatusGone, status(t, &i.view, "w"))
}

func TestSuperseded(t *testing.T) {
	var v member.View
	heartbeat := func(life, seq int64, leaving bool) member.Heartbeat {
		return member.Heartbeat{ID: "w", Role: member.RoleWorker, Incarnation: life, Seq: seq, Cluster: "c", Leaving: leaving}
	}
	ousted := func(b member.Heartbeat) (member.Superseded, bool) { v.Observe(0, b); return v.Superseded(b) }

	_, over := ousted(heartbeat(5, 1, false))
	require.False(t, over, "there was nobody before")
	_, over = ousted(heartbeat(5, 2, true))
	require.False(t, over)
	_, over = ousted(heartbeat(6, 1, false))
	require.False(t, over, "the life before said goodbye")
	for seq := range int64(10) {
		o, over := ousted(heartbeat(7, seq+1, false))
		require.True(t, over)
		require.Equal(t, member.Superseded{ID: "w", Cluster: "c", By: 7}, o)
	}
	_, over = ousted(heartbeat(7, 11, false))
	require.False(t, over, "it was told for long enough")
	o, over := ousted(heartbeat(6, 50, false))
	require.True(t, over, "the older life still sends heartbeats")
	require.Equal(t, member.Superseded{ID: "w", Cluster: "c", By: 7}, o)
	_, over = ousted(heartbeat(6, math.MaxInt64, true))
	require.False(t, over, "it ends")
}

func TestRoomsAreThoseThatRunsReach(t *testing.T) {
	worker := func(status member.Status, runs, retries member.Slots) member.Member {
		return member.Member{Status: status, Heartbeat: member.Heartbeat{Role: member.RoleWorker, Cluster: "c", Runs: runs, Retries: retries}}
	}
	owns := []int32{0}
	require.Equal(t, map[string]member.FreeSlots{"c": {Runs: 3, Retries: 2, Heavy: 5}}, member.FreeSlotsByCluster([]member.Member{
		worker(member.StatusLive, member.Slots{Free: 3, Partitions: owns}, member.Slots{Free: 7}),
		worker(member.StatusLive, member.Slots{Free: 5}, member.Slots{Free: 2, Partitions: owns}),
		{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			Role: member.RoleWorker, Cluster: "c", Runs: member.Slots{Partitions: owns}, Heavy: member.Slots{Total: 4, Free: 2},
		}},
		worker(member.StatusSilent, member.Slots{Free: 9, Partitions: owns}, member.Slots{}),
		{Status: member.StatusLive, Heartbeat: member.Heartbeat{Role: member.RoleScheduler}},
	}))
}
