package member_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// lanes is an installation with several lanes. The reader gets each heartbeat at
// once, unless it is cut off from the lane.
type lanes struct {
	view   member.View
	now    time.Duration
	seq    map[string]int64
	own    []time.Duration
	unread [][]func()
	deaf   map[int]bool
}

func newLanes(n int) *lanes {
	return &lanes{now: time.Second, seq: map[string]int64{}, own: make([]time.Duration, n), unread: make([][]func(), n), deaf: map[int]bool{}}
}

// heartbeat writes the next heartbeat of a member to the given lanes. says is the number
// of lanes in the heartbeat. The reader is s1.
func (l *lanes) heartbeat(id string, says int, to ...int) {
	l.seq[id]++
	role := member.RoleWorker
	if id[0] == 's' {
		role = member.RoleScheduler
	}
	b := member.Heartbeat{
		ID: id, Role: role, Incarnation: 1, Seq: l.seq[id], Cluster: "c", Lanes: says,
		At: time.Unix(1_800_000_000, 0).Add(l.now),
	}
	sent := l.now
	for _, lane := range to {
		l.unread[lane] = append(l.unread[lane], func() {
			l.view.ObserveAt(int32(lane), b, l.now)
			if id == "s1" {
				l.own[lane] = sent
			}
		})
		l.read(lane)
	}
}

func (l *lanes) read(lane int) {
	if l.deaf[lane] {
		return
	}
	for _, hear := range l.unread[lane] {
		hear()
	}
	l.unread[lane] = nil
}

// pass lets time pass in the given lanes, to which both schedulers send heartbeats.
func (l *lanes) pass(d time.Duration, to ...int) {
	for end := l.now + d; l.now < end; l.now += member.SchedulerEvery {
		l.heartbeat("s1", len(l.own), to...)
		l.heartbeat("s2", len(l.own), to...)
	}
}

func (l *lanes) believed(t require.TestingT, id string) member.Member {
	m, ok := l.view.Find(id)
	require.True(t, ok, "%s is not known", id)
	return m.Confirmed(member.Reader{Now: l.now, LastEcho: l.own})
}

func TestStalledLaneNeedsAGap(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		l := newLanes(2)
		l.pass(2*time.Second, 0, 1)
		l.heartbeat("w", 2, 0, 1)
		if replaced {
			l.view.ObserveAt(1, member.Heartbeat{ID: "w", Role: member.RoleWorker, Incarnation: 9, Seq: 1, Lanes: 2}, l.now)
		}
		l.pass(time.Minute, 1)
		for arrived := 1; arrived <= member.FewestInGap; arrived++ {
			l.pass(member.SchedulerEvery, 0, 1)
			m := l.believed(t, "w")
			keepsRuns := m.Status == member.StatusLive
			if replaced {
				keepsRuns = m.PreviousActive
			}
			require.Equal(t, arrived < member.FewestInGap, keepsRuns, "%d heartbeats", arrived)
		}
	}
}

func TestLanesCondemnAWorker(t *testing.T) {
	const live, silent, gone = member.StatusLive, member.StatusSilent, member.StatusGone
	all := []int{0, 1, 2}
	for _, tt := range []struct {
		what  string
		write func(l *lanes)
		want  member.Status
	}{
		{"it sends heartbeats nowhere", func(l *lanes) { l.pass(6*time.Second, all...) }, silent},
		{"for long", func(l *lanes) { l.pass(31*time.Second, all...) }, gone},
		{"two lanes go on without it, one stands still", func(l *lanes) { l.pass(time.Minute, 0, 1) }, live},
		{"and goes on at last", func(l *lanes) {
			l.pass(time.Minute, 0, 1)
			l.pass(4*time.Second, all...)
		}, gone},
		{"one lane goes on, and at last the others, with heartbeats of long ago", func(l *lanes) {
			l.deaf[0], l.deaf[2] = true, true
			l.heartbeat("w", 3, all...)
			l.pass(10*time.Second, 1)
			l.deaf = map[int]bool{}
			l.pass(4*time.Second, all...)
		}, silent},
		{"all stand still and go on", func(l *lanes) {
			l.now += time.Minute
			l.pass(4*time.Second, all...)
		}, live},
		{"one after the other", func(l *lanes) {
			l.pass(6*time.Second, 0)
			l.pass(6*time.Second, 1)
			l.pass(6*time.Second, all...)
		}, silent},
		{"it sends heartbeats in one of three", func(l *lanes) {
			for range 80 {
				l.pass(member.SchedulerEvery, all...)
				l.heartbeat("w", 3, 1)
			}
		}, live},
		{"back in one", func(l *lanes) {
			l.pass(6*time.Second, all...)
			l.heartbeat("w", 3, 0)
		}, live},
	} {
		t.Run(tt.what, func(t *testing.T) {
			l := newLanes(3)
			l.pass(2*time.Second, all...)
			l.heartbeat("w", 3, all...)
			tt.write(l)
			require.Equal(t, tt.want, status(t, &l.view, "w"), "the log")
			require.Equal(t, tt.want, l.believed(t, "w").Status, "its reader")
		})
	}
}

// TestMostLanesCondemnAScheduler checks that a scheduler can count as gone
// although one lane is unavailable.
func TestMostLanesCondemnAScheduler(t *testing.T) {
	l := newLanes(3)
	l.pass(2*time.Second, 0, 1, 2)
	l.heartbeat("s3", 3, 0, 1, 2)
	l.pass(3*time.Second, 0)
	require.Equal(t, member.StatusLive, l.believed(t, "s3").Status)
	l.pass(3*time.Second, 0, 1)
	require.Equal(t, member.StatusGone, l.believed(t, "s3").Status)
	l.heartbeat("s3", 3, 2)
	require.Equal(t, member.StatusGone, l.believed(t, "s3").Status)
	l.heartbeat("s3", 3, 0)
	require.Equal(t, member.StatusLive, l.believed(t, "s3").Status)
}

// TestOlderMembersUseTheFirstLane checks a member that only knows one lane.
// Members with three lanes judge it by this lane alone.
func TestOlderMembersUseTheFirstLane(t *testing.T) {
	l := newLanes(3)
	l.heartbeat("w", 0, 0)
	l.pass(time.Minute, 1, 2)
	require.Equal(t, member.StatusLive, status(t, &l.view, "w"))
	require.Equal(t, member.StatusLive, l.believed(t, "w").Status)
	l.pass(6*time.Second, 0)
	require.Equal(t, member.StatusSilent, l.believed(t, "w").Status)
	l.heartbeat("w", 0, 1, 2)
	require.Equal(t, member.StatusSilent, l.believed(t, "w").Status, "a heartbeat where nobody expects it")
	l.heartbeat("w", 0, 0)
	require.Equal(t, member.StatusLive, l.believed(t, "w").Status)
	// The heartbeats of an older scheduler count in this lane for all members.
	l.heartbeat("w3", 3, 0, 1, 2)
	for range 12 {
		l.now += member.SchedulerEvery
		l.heartbeat("s0", 0, 0)
	}
	require.Equal(t, member.StatusLive, status(t, &l.view, "w3"), "in one lane of three")
	require.Equal(t, member.StatusSilent, status(t, &l.view, "w"))
}

// TestNewIncarnationIsLiveInAllLanes checks that a new member, whose first heartbeat was in
// one lane, does not count as gone in the others.
func TestNewIncarnationIsLiveInAllLanes(t *testing.T) {
	l := newLanes(3)
	l.pass(time.Minute, 0, 1, 2)
	for _, id := range []string{"w", "s3"} {
		l.heartbeat(id, 3, 1)
		require.Equal(t, member.StatusLive, status(t, &l.view, id))
		require.Equal(t, member.StatusLive, l.believed(t, id).Status)
	}
	l.pass(6*time.Second, 0, 1, 2)
	require.Equal(t, member.StatusSilent, l.believed(t, "w").Status)
	require.Equal(t, member.StatusGone, l.believed(t, "s3").Status)
}

// TestMissingAtOneMoment reads one lane late. A worker was missing there in the
// past, and is missing in the other lanes now. So it was never missing in all
// lanes at the same time.
func TestMissingAtOneMoment(t *testing.T) {
	l := newLanes(3)
	l.pass(2*time.Second, 0, 1, 2)
	l.heartbeat("w", 3, 0, 1, 2)
	for range 12 { // cut off from lane 2
		l.pass(member.SchedulerEvery, 0, 1, 2)
		l.heartbeat("w", 3, 0, 1)
	}
	l.deaf[2] = true // from here on the reader is, too
	for range 20 {   // and the worker from the others, but not from lane 2 any more
		l.pass(member.SchedulerEvery, 0, 1, 2)
		l.heartbeat("w", 3, 2)
	}
	require.Equal(t, member.StatusSilent, status(t, &l.view, "w"), "what was read says so")
	require.Equal(t, member.StatusLive, l.believed(t, "w").Status)
	l.deaf[2] = false
	l.read(2)
	require.Equal(t, member.StatusLive, status(t, &l.view, "w"))
	l.pass(6*time.Second, 0, 1, 2)
	require.Equal(t, member.StatusSilent, l.believed(t, "w").Status)
}

// TestHowFarTheLanesLagBehind checks that the view says nothing about the time
// after the last heartbeat that all lanes contain, even if one lane contains a later
// one.
func TestHowFarTheLanesLagBehind(t *testing.T) {
	l := newLanes(3)
	l.pass(2*time.Second, 0, 1, 2)
	l.heartbeat("w", 3, 0, 1, 2)
	for range 4 {
		l.heartbeat("w", 3, 2)
	}
	l.pass(6*time.Second, 0, 1, 2)
	m := l.believed(t, "w")
	require.Equal(t, member.StatusSilent, m.Status)
	require.EqualValues(t, 5, m.Seq)
	require.EqualValues(t, 4, m.Behind)
}

func TestStaleLanes(t *testing.T) {
	l := newLanes(3)
	deaf := func() []int { return member.Reader{Now: l.now, LastEcho: l.own}.StaleLanes(3) }
	require.Equal(t, []int{0, 1, 2}, deaf())
	l.pass(time.Second, 0, 1, 2)
	require.Empty(t, deaf())
	l.pass(10*time.Second, 1, 2)
	require.Equal(t, []int{0}, deaf())
	l.pass(10*time.Second, 0, 2)
	require.Equal(t, []int{1}, deaf())
	require.Empty(t, member.Reader{Now: l.now, LastEcho: l.own[2:]}.StaleLanes(1))
}

// TestPreviousIncarnationIsKnownWhileItHeartbeats checks that a replaced process may still
// be running while it sends heartbeats.
func TestPreviousIncarnationIsKnownWhileItHeartbeats(t *testing.T) {
	l := newLanes(3)
	l.pass(2*time.Second, 0, 1, 2)
	life := func(life, seq int64, to ...int) {
		for _, lane := range to {
			l.view.ObserveAt(int32(lane), member.Heartbeat{ID: "w", Role: member.RoleWorker, Incarnation: life, Seq: seq, Cluster: "c", Lanes: 3}, l.now)
		}
	}
	for seq := range int64(10) {
		life(1, seq+1, 0, 1, 2)
		l.pass(time.Second, 0, 1, 2)
	}
	require.False(t, l.believed(t, "w").PreviousActive)
	for seq := range int64(10) {
		life(2, seq+1, 0, 1, 2)
		life(1, seq+11, 1)
		l.pass(time.Second, 0, 1, 2)
		require.True(t, l.believed(t, "w").PreviousActive)
	}
	for seq := range int64(6) {
		life(2, seq+11, 0, 1, 2)
		l.pass(time.Second, 0, 1, 2)
	}
	m := l.believed(t, "w")
	require.False(t, m.PreviousActive)
	require.Equal(t, member.StatusLive, m.Status)
}

// TestPreviousIncarnationThatHasLeftIsOver checks that an incarnation is over once its last heartbeat is read, before
// or after the first heartbeat of the next incarnation.
func TestPreviousIncarnationThatHasLeftIsOver(t *testing.T) {
	for _, late := range []bool{false, true} {
		l := newLanes(3)
		l.pass(2*time.Second, 0, 1, 2)
		hear := func(b member.Heartbeat) {
			b.ID, b.Role, b.Lanes = "w", member.RoleWorker, 3
			l.view.ObserveAt(0, b, l.now)
		}
		first, last, next := member.Heartbeat{Incarnation: 1, Seq: 1}, member.Heartbeat{Incarnation: 1, Seq: 9, Leaving: true}, member.Heartbeat{Incarnation: 2, Seq: 1}
		hear(first)
		if late {
			hear(next)
			require.True(t, l.believed(t, "w").PreviousActive)
			require.Zero(t, l.believed(t, "w").Departed)
			hear(last)
		} else {
			hear(last)
			hear(next)
		}
		m := l.believed(t, "w")
		require.Equal(t, member.StatusLive, m.Status)
		require.False(t, m.PreviousActive)
		require.Equal(t, int64(1), m.Departed)
	}
}

// TestAnnouncementsOfPreviousIncarnation checks that the announced starts of a replaced
// process are remembered, whichever lane contained them.
func TestAnnouncementsOfPreviousIncarnation(t *testing.T) {
	var v member.View
	heartbeat := func(lane int32, life, seq int64, announced ...run.Row) {
		v.Observe(lane, member.Heartbeat{
			ID: "w", Role: member.RoleWorker, Incarnation: life, Seq: seq, Cluster: "c", Lanes: 3, Claims: run.Claims{Announced: announced},
		})
	}
	announces := func(life, number int64) bool {
		m, _ := v.Find("w")
		return m.Announces(life, number)
	}
	heartbeat(0, 1, 7, run.Row{3, 5})
	require.True(t, announces(1, 4))
	heartbeat(0, 2, 1, run.Row{1, 1})
	require.True(t, announces(1, 4))
	require.False(t, announces(1, 1))
	require.True(t, announces(2, 1))
	require.False(t, announces(2, 4))
	heartbeat(1, 1, 8, run.Row{4, 6})
	require.True(t, announces(1, 6), "another lane had a later heartbeat")
	require.False(t, announces(1, 3), "events have it")
	heartbeat(2, 1, 6, run.Row{1, 9})
	require.False(t, announces(1, 9), "an older heartbeat")
	for life := range int64(20) {
		heartbeat(0, life+3, 1, run.Row{life + 1, life + 1})
	}
	require.False(t, announces(1, 4), "too many lives ago")
	require.True(t, announces(21, 19))
	require.True(t, announces(22, 20))
}

func TestRepeatedAnnouncements(t *testing.T) {
	repeatedAfter := func(heartbeats ...member.Heartbeat) []member.Announcement {
		var v member.View
		for lane, b := range heartbeats {
			b.ID, b.Role, b.Lanes = "w", member.RoleWorker, len(heartbeats)
			v.Observe(int32(lane), b)
		}
		m, _ := v.Find("w")
		return m.Announcements()
	}
	first := member.Announcement{Incarnation: 1, Seq: 7, Starts: []run.Row{{3, 5}}}
	second := member.Heartbeat{Incarnation: 2, Seq: 1, Previous: []member.Announcement{first}}
	both := []member.Announcement{{Incarnation: 2, Seq: 1, After: 1}, first}

	require.Equal(t, []member.Announcement{{Incarnation: 1, Seq: 7}}, repeatedAfter(member.Heartbeat{Incarnation: 1, Seq: 7}), "it has announced nothing")
	require.Equal(t, both, repeatedAfter(second))
	require.Equal(t, both, repeatedAfter(second, member.Heartbeat{Incarnation: 1, Seq: 6}), "a lane is behind")
	require.Empty(t, repeatedAfter(second, member.Heartbeat{Incarnation: 1, Seq: 8})[1].Starts, "events have the starts")
	require.Equal(t, both, repeatedAfter(member.Heartbeat{Incarnation: 3, Seq: 1}, second)[1:], "the third has missed that lane")
	last := member.Heartbeat{Incarnation: 1, Seq: math.MaxInt64}
	require.Equal(t, int64(1<<53), repeatedAfter(last)[0].Seq, "old releases repeat the number as a float")

	for number := range int64(10_000) {
		second.Claims.Announced = append(second.Claims.Announced, run.Row{2*number + 1, 2*number + 1})
	}
	full := repeatedAfter(second)
	require.Len(t, full, 1)
	require.EqualValues(t, 2, full[0].Incarnation, "the newest comes first")
}

// inLanes defines the correct result for several lanes. It has an oracle for
// each lane. A new incarnation begins in all of them when its first heartbeat is
// read.
type inLanes struct {
	of   []oracle
	last map[string]member.Heartbeat
}

func (o *inLanes) observe(lane int, b member.Heartbeat) {
	last, known := o.last[b.ID]
	if lane >= max(b.Lanes, 1) || known && b.Incarnation < last.Incarnation {
		return
	}
	if !known || b.Incarnation > last.Incarnation {
		o.last[b.ID] = b
		for i := range max(b.Lanes, 1) {
			o.of[i].begin(b)
		}
	}
	if b.Seq > o.last[b.ID].Seq {
		o.last[b.ID] = b
	}
	b.Leaving = false // is said of all lanes
	o.of[lane].observe(b)
}

func (o *inLanes) status(id string) member.Status {
	b := o.last[id]
	n := max(b.Lanes, 1)
	says := map[member.Status]int{}
	passed := true // all lanes have gone on without it
	for i := range n {
		says[o.of[i].status(id)]++
		passed = passed && o.of[i].missed(id) >= 3
	}
	switch {
	case b.Leaving:
		return member.StatusLeft
	case b.Role == member.RoleScheduler && 2*says[member.StatusGone] > n, b.Role == member.RoleWorker && says[member.StatusGone] > 0 && passed:
		return member.StatusGone
	case b.Role == member.RoleWorker && says[member.StatusLive] < n && passed:
		return member.StatusSilent
	}
	return member.StatusLive
}

// TestLanesSayWhatTheDefinitionSays reads the lanes in random order and stops
// some of them.
func TestLanesSayWhatTheDefinitionSays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := inLanes{last: map[string]member.Heartbeat{}}
		for range 3 {
			o.of = append(o.of, newOracle())
		}
		v := &member.View{}
		at, seq := time.Unix(1_800_000_000, 0), int64(0)
		for range rapid.IntRange(0, 300).Draw(t, "beats") {
			id := rapid.SampledFrom([]string{"s1", "s1", "s1", "s2", "s2", "s3", "w1", "w2", "w3"}).Draw(t, "id")
			b := member.Heartbeat{ID: id, Role: member.RoleScheduler, Incarnation: rapid.Int64Range(1, 2).Draw(t, "life"), Lanes: 3}
			if id[0] == 'w' {
				b.Role = member.RoleWorker
			}
			if id == "w3" || id == "s3" { // of an earlier release
				b.Lanes = 0
			}
			b.Leaving = rapid.IntRange(0, 30).Draw(t, "leaving") == 0
			to := rapid.SampledFrom([][]int{{0, 1, 2}, {2, 1, 0}, {0, 1, 2}, {0, 1}, {1, 2}, {2}, {0}}).Draw(t, "to")
			for range rapid.SampledFrom([]int{1, 1, 1, 2, 12, 70}).Draw(t, "times") {
				at = at.Add(time.Duration(rapid.SampledFrom([]int{500, 500, 500, 450, 50, -3000}).Draw(t, "apart")) * time.Millisecond)
				seq++
				b.Seq, b.At = seq, at
				for _, lane := range to {
					o.observe(lane, b)
					v.Observe(int32(lane), b)
					v.Observe(int32(lane), b) // read twice
				}
			}
			for _, m := range v.Members() {
				require.Equal(t, o.status(m.ID), m.Status, fmt.Sprint(m.ID, " after ", seq))
			}
		}
	})
}
