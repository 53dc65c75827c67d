package hostclock

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

func noon(plus time.Duration) time.Time {
	return time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC).Add(plus)
}

// host is a machine whose clocks the test sets, with the clock of its scheduler.
type host struct {
	*Clock
	wall                     time.Time
	awake, suspended, uptime time.Duration
	unsynchronised           bool
}

func newHost() *host {
	h := &host{wall: noon(0), uptime: time.Hour}
	h.start()
	return h
}

// start begins a new process, which reads these heartbeats.
func (h *host) start(last ...member.Member) {
	h.awake = 0
	h.Clock = New("s1", "here", Machine{
		Now:            func() (time.Time, time.Duration) { return h.wall, h.awake },
		Suspended:      func() time.Duration { return h.suspended },
		Uptime:         func() time.Duration { return h.uptime },
		Unsynchronised: func() bool { return h.unsynchronised },
	}, slog.New(slog.DiscardHandler))
	h.Start(last)
}

func (h *host) pass(d time.Duration) {
	h.wall, h.awake, h.uptime = h.wall.Add(d), h.awake+d, h.uptime+d
}

// jump sets the clock, and reports whether the time is in doubt then.
func (h *host) jump(by time.Duration) bool {
	h.wall = h.wall.Add(by)
	return h.InDoubt()
}

func (h *host) heartbeat() member.Member {
	m := member.Member{Heartbeat: member.Heartbeat{ID: "s1", Host: "here", At: h.wall}, Status: member.StatusLive}
	h.Describe(&m.Heartbeat)
	return m
}

func TestAJumpIsInDoubtUntilItHasLasted(t *testing.T) {
	h := newHost()
	require.True(t, h.jump(time.Hour))
	h.pass(wallclock.JumpLasts - time.Second)
	require.True(t, h.InDoubt())
	require.Zero(t, h.Evidence())

	h.pass(time.Second)
	require.False(t, h.InDoubt())
	require.Equal(t, run.Range{From: noon(time.Hour), To: h.wall}, h.Evidence().Waited)
	require.Equal(t, jobstate.Jump{From: h.wall.Add(-time.Hour), To: h.wall}, h.Evidence().Ahead)
}

func TestAJumpThatComesBackOnlyLeavesItsWait(t *testing.T) {
	h := newHost()
	require.True(t, h.jump(8*time.Hour))
	h.pass(50 * time.Second)
	require.False(t, h.jump(-8*time.Hour))
	require.Equal(t, wallclock.Evidence{Waited: run.Range{From: noon(0), To: noon(50 * time.Second)}}, h.Evidence())

	h.pass(time.Second) // the shards are not loaded yet
	require.True(t, h.jump(8*time.Hour))
	h.pass(9 * time.Second)
	require.False(t, h.jump(-8*time.Hour))
	require.Equal(t, run.Range{From: noon(0), To: noon(time.Minute)}, h.Evidence().Waited)
}

func TestASuspendIsNoJump(t *testing.T) {
	h := newHost()
	h.suspended = time.Hour
	require.False(t, h.jump(time.Hour))
	require.Equal(t, wallclock.Evidence{Skipped: jobstate.Jump{From: noon(0), To: noon(time.Hour)}}, h.Evidence())
}

func TestAnOperatorConfirmsOnlyTheTimeThatWasShown(t *testing.T) {
	h := newHost()
	require.True(t, h.jump(90*time.Second))
	h.pass(5 * time.Second)
	shown := h.wall
	h.Confirm(noon(0))
	require.True(t, h.InDoubt(), "that time is from before the jump")

	require.True(t, h.jump(2*time.Minute))
	h.Confirm(shown)
	require.True(t, h.InDoubt(), "the clock has jumped again")

	h.Confirm(h.wall)
	require.False(t, h.InDoubt())
}

func TestOnlyTheBrokersOfAnotherSchedulerConfirmAJump(t *testing.T) {
	h := newHost()
	require.True(t, h.jump(time.Hour))
	h.ObserveMarker(h.wall)
	h.ObserveReported(&member.Heartbeat{ID: "s1", BrokerTime: h.wall})
	require.True(t, h.InDoubt())
	h.ObserveReported(&member.Heartbeat{ID: "s2", BrokerTime: h.wall})
	require.False(t, h.InDoubt())
}

func TestARestartDoesNotEndTheWait(t *testing.T) {
	for _, by := range []time.Duration{8 * time.Hour, 90 * time.Second, -90 * time.Second, -8 * time.Hour} {
		restarted := func() *host {
			h := newHost()
			require.True(t, h.jump(by))
			for range 2 {
				h.pass(10 * time.Second)
				last := h.heartbeat()
				h.pass(5 * time.Second)
				h.start(last)
				require.True(t, h.InDoubt(), by)
			}
			return h
		}

		lasts := restarted()
		lasts.pass(89 * time.Second)
		require.True(t, lasts.InDoubt(), by)
		lasts.pass(time.Second)
		require.False(t, lasts.InDoubt(), "a restart must not prolong the wait after %s", by)
		seen := lasts.Evidence()
		require.Equal(t, run.Range{From: noon(by), To: lasts.wall}, seen.Waited, by)
		require.Contains(t, []jobstate.Jump{seen.Ahead, seen.Back}, jobstate.Jump{From: lasts.wall.Add(-by), To: lasts.wall}, by)

		comesBack := restarted()
		require.False(t, comesBack.jump(-by), by)
		require.Equal(t, wallclock.Evidence{Waited: run.Range{From: noon(0), To: noon(30 * time.Second)}}, comesBack.Evidence(), by)
	}
}

func TestAClockThatWasCorrectedBeforeTheRestartIsNotInDoubt(t *testing.T) {
	for _, by := range []time.Duration{8 * time.Hour, 90 * time.Second, -90 * time.Second, -8 * time.Hour} {
		h := newHost()
		require.True(t, h.jump(by))
		h.pass(20 * time.Second)
		last := h.heartbeat()
		h.wall = noon(25 * time.Second)
		h.start(last)
		require.False(t, h.InDoubt(), by)
		require.Equal(t, run.Range{From: noon(0), To: noon(20 * time.Second)}, h.Evidence().Waited, by)
	}
}

func TestTheWaitOfALiveSchedulerOnAnotherHostIsNotTakenOver(t *testing.T) {
	h := newHost()
	require.True(t, h.jump(time.Hour))
	other := h.heartbeat()
	other.ID, other.Host = "s2", "there"
	h.start(other)
	require.False(t, h.InDoubt())

	other.Status = member.StatusLeft
	h.start(other)
	require.True(t, h.InDoubt())
}

func TestTheWaitAfterABootOutlastsARestart(t *testing.T) {
	h := newHost()
	beforeBoot := h.heartbeat()
	h.wall, h.uptime, h.unsynchronised = noon(8*time.Hour), 20*time.Second, true
	h.start(beforeBoot)
	h.pass(10 * time.Second)
	h.start(h.heartbeat())
	require.True(t, h.InDoubt())

	h.pass(10 * time.Second)
	h.Confirm(h.wall)
	require.False(t, h.InDoubt())
	require.Equal(t, run.Range{From: noon(8 * time.Hour), To: h.wall}, h.Evidence().Waited)
}

func TestNowWaitsForTheVoteAfterASmallStep(t *testing.T) {
	h := newHost()
	require.False(t, h.jump(30*time.Second))
	outvoted, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err := h.Now(outvoted)
	require.ErrorIs(t, err, context.Canceled)

	h.NoteVote(h.wall, h.Elapsed())
	now, inDoubt, err := h.Now(outvoted)
	require.NoError(t, err)
	require.False(t, inDoubt)
	require.Equal(t, h.wall, now)
}
