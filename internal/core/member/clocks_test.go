package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// town is some members whose clocks are right, and the scheduler on the host "here" that hears them.
// The first letter of a member's name is its role, the rest its host.
type town struct {
	*member.Clocks

	now time.Duration
}

func (w *town) wall(off time.Duration) time.Time {
	return time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC).Add(w.now + off)
}

func (w *town) heartbeat(name string, age time.Duration) member.Heartbeat {
	b := member.Heartbeat{ID: name, Host: name[1:], Role: member.RoleWorker, Seq: int64(w.now - age), At: w.wall(-age)}
	if name[0] == 's' {
		b.Role = member.RoleScheduler
	}
	return b
}

// pass has the members send heartbeats for some seconds, and returns the verdict on a clock that is off.
func (w *town) pass(seconds int, off time.Duration, names ...string) (aside time.Duration) {
	for range seconds {
		w.now += time.Second
		for _, name := range names {
			w.Observe(new(w.heartbeat(name, 0)), w.now)
		}
		aside = w.Aside(w.wall(off), time.Time{}, w.now)
	}
	return aside
}

func newTown() *town { return &town{Clocks: member.NewClocks("self", "here", nil, time.Time{}, 0)} }

func TestWhoOutvotesAClock(t *testing.T) {
	for name, c := range map[string]struct {
		off, want time.Duration
		others    []string
	}{
		"ahead":                  {time.Hour, time.Hour, []string{"s1", "w2"}},
		"behind":                 {-30 * time.Second, -30 * time.Second, []string{"s1", "w2"}},
		"within the tolerance":   {9 * time.Second, 0, []string{"s1", "w2"}},
		"one host against one":   {time.Hour, 0, []string{"s1", "w1"}},
		"its own host":           {time.Hour, 0, []string{"s1", "where"}},
		"nobody could take over": {time.Hour, 0, []string{"w1", "w2", "w3"}},
	} {
		require.Equal(t, c.want, newTown().pass(3, c.off, c.others...), name)
	}
}

func TestAClockThatJumpsIsOutvotedAtOnceAndUntilItIsRight(t *testing.T) {
	w := newTown()
	require.Zero(t, w.pass(3, 0, "s1", "w2"))
	require.Equal(t, time.Hour, w.Aside(w.wall(time.Hour), time.Time{}, w.now))
	require.Equal(t, time.Hour, w.pass(300, time.Hour), "Kafka stands still")
	require.Equal(t, time.Hour, w.pass(1, time.Hour, "s1", "w2"), "one heartbeat tells nothing")
	require.Zero(t, w.pass(2, 0, "s1", "w2"))

	require.NotZero(t, w.pass(1, time.Hour, "s1", "w2"))
	require.Zero(t, w.pass(65, time.Hour, "w2", "w3"), "it is the last scheduler")
}

func TestHeartbeatsThatWereHeldUpOutvoteNobody(t *testing.T) {
	w := newTown()
	w.pass(3, 0, "s1", "w2")
	w.pass(60, 0)
	for age := time.Minute; age > 0; age -= time.Second {
		w.now += 50 * time.Millisecond
		w.Observe(new(w.heartbeat("s1", age)), w.now)
		w.Observe(new(w.heartbeat("w2", age)), w.now)
		require.Zero(t, w.Aside(w.wall(0), time.Time{}, w.now))
	}
}

func TestASchedulerThatStartsDoubtsItsClockOnlyIfTheLogDoes(t *testing.T) {
	start := func(age, off time.Duration) *town {
		w := &town{}
		w.Clocks = member.NewClocks("self", "here", []member.Member{
			{Heartbeat: w.heartbeat("s1", age), Status: member.StatusLive}, {Heartbeat: w.heartbeat("w2", age), Status: member.StatusLive},
		}, w.wall(off), 0)
		return w
	}
	require.Zero(t, start(time.Second, 0).pass(1, 0))
	require.Zero(t, start(time.Hour, 0).pass(3, 0), "all died an hour ago")
	wrong := start(0, time.Hour)
	for range 5 {
		require.NotZero(t, wrong.pass(1, time.Hour, "s1", "w2"))
	}
}

func TestBrokersDecideBetweenTwoSchedulers(t *testing.T) {
	for name, c := range map[string]struct {
		own, brokers, aside time.Duration
	}{
		"this clock is ahead":      {time.Hour, 0, time.Hour},
		"this clock is behind":     {-time.Hour, 0, -time.Hour},
		"the other clock is wrong": {time.Hour, time.Hour, 0},
		"only the brokers' is":     {0, time.Hour, 0},
		"all three differ":         {time.Hour, -time.Hour, 0},
	} {
		w, aside := newTown(), time.Duration(0)
		for range 20 {
			w.now += time.Second
			w.Observe(new(w.heartbeat("s1", 0)), w.now)
			aside = w.Aside(w.wall(c.own), w.wall(c.brokers), w.now)
		}
		require.Equal(t, c.aside, aside, name)
	}
}

func TestReadersJudgeByArrival(t *testing.T) {
	w := newTown()
	var view member.View
	behind, ahead, dead := w.heartbeat("wbehind", 5*time.Minute), w.heartbeat("wahead", -time.Hour), w.heartbeat("wdead", -time.Hour)
	for _, b := range []member.Heartbeat{behind, ahead, dead} {
		b.Seq = 1
		view.Observe(0, b)
	}
	now := w.wall(0)
	require.True(t, view.InDoubt(now))

	view.NoteArrival(&behind, now)
	view.NoteArrival(&ahead, now)
	view.NoteSilence(now)
	roster := view.Roster(0, false, now)
	require.Equal(t, member.StatusLive, roster.Worker("wbehind").Status)
	require.Equal(t, -5*time.Minute, roster.Worker("wbehind").ClockAhead())
	require.Equal(t, now, roster.Worker("wahead").HeardAt())
	require.Equal(t, member.StatusSilent, roster.Worker("wdead").Status)

	roster = view.Roster(0, false, now.Add(2*member.QuietAfter))
	require.Equal(t, member.StatusSilent, roster.Worker("wahead").Status)
}
