package claim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// work has the worker run n commands of a millisecond that are due at once. It returns how many
// of them were announced and not finished at the most: those that its death would leave in doubt.
func (d *driven) work(t *testing.T, n int) (most int) {
	_, effects := d.claim(make([]time.Duration, n)...)
	open, ended := 0, 0
	for len(effects) > 0 {
		var inputs []claim.Input
		for _, e := range effects {
			switch e := e.(type) {
			case claim.SendStarting:
				open++
				inputs = append(inputs, claim.StartingAcked{Key: e.Run.Key()})
			case claim.Exec:
				inputs = append(inputs, claim.Exited{Key: e.Run.Key(), Outcome: run.Outcome{State: run.StateSucceeded}})
			case claim.SendFinished:
				open, ended = open-1, ended+1
			}
			most = max(most, open)
		}
		effects = d.after(time.Millisecond, inputs...)
	}
	require.Equal(t, n, ended)
	return most
}

func TestAnnouncedRunsAreBounded(t *testing.T) {
	for _, c := range []struct{ slots, perSecond, most int }{
		{slots: 8, perSecond: 199, most: 8},
		{slots: 64, perSecond: 255, most: 64},
		{slots: 8, perSecond: 1000, most: 5 * 8},
		{slots: 64, perSecond: 1000, most: 5 * 64},
	} {
		d := drive(c.slots)
		for range 3 {
			require.Equal(t, c.most, d.work(t, c.perSecond), "%+v", c)
			d.after(time.Second)
		}
	}
}

// TestLookaheadGoesBack lets long commands follow many short ones.
func TestLookaheadGoesBack(t *testing.T) {
	const slots = 2
	d := drive(slots)
	d.work(t, 300)
	keys, announced := d.claim(make([]time.Duration, 50)...)
	require.Len(t, announced, 5*slots)
	var acked []claim.Input
	for _, k := range keys {
		if slices.ContainsFunc(announced, func(e claim.Effect) bool { return e.(claim.SendStarting).Run.ID == k.ID }) {
			acked = append(acked, claim.StartingAcked{Key: k})
		}
	}
	require.Len(t, d.after(0, acked...), slots, "no more commands run than there are slots")
	require.Empty(t, d.after(1999*time.Millisecond))
	returned := d.after(10 * time.Millisecond)
	require.Len(t, returned, 4*slots)
	for _, e := range returned {
		require.Equal(t, run.ReasonNoSlot, e.(claim.SendReturned).Reason)
	}
}

// TestOldBacklogKeepsItsOrder polls more old runs than may have been claimed before. None may go
// back, because it would return behind newer ones.
func TestOldBacklogKeepsItsOrder(t *testing.T) {
	d := drive(1)
	d.after(0)
	polled := make([]claim.Polled, 500)
	for i := range polled {
		polled[i].Run = run.Run{ID: run.ID(fmt.Sprint(i)), Fence: 1, StagedAt: d.now().Wall.Add(-time.Hour)}
	}
	c := d.Decide(run.QueueRuns, polled, d.now())
	require.Equal(t, len(polled), c.Claims)
	require.Zero(t, d.Limit(run.QueueRuns, d.now()), "polling pauses until they are confirmed")
	for i := range polled {
		d.after(0, claim.Controlled{Control: run.Control{Type: run.ControlConfirm, Run: polled[i].Run.ID, Fence: 1}})
	}
	require.NotZero(t, d.Limit(run.QueueRuns, d.now()))
}

// driven is a worker that hears of every heartbeat and of control at once.
type driven struct {
	*claim.State
	mono   time.Duration
	claims int
}

func drive(slots int) *driven {
	return &driven{State: claim.New(claim.Config{Cluster: "cluster-a", Slots: slots, Limits: defaults()}), mono: time.Minute}
}

func (d *driven) now() claim.Now { return claim.Now{Wall: start().Add(d.mono), Mono: d.mono} }

// after lets time pass, and then takes a step.
func (d *driven) after(wait time.Duration, inputs ...claim.Input) []claim.Effect {
	d.mono += wait
	effects := d.Steps(append([]claim.Input{claim.HeartbeatAcked{Sent: d.mono}, claim.ControlRead{Asked: d.mono}}, inputs...), d.now())
	return slices.DeleteFunc(effects, isLookUp)
}

// isLookUp reports whether e asks for control, which after has read already.
func isLookUp(e claim.Effect) bool {
	_, is := e.(claim.LookUpControl)
	return is
}

// claim claims runs that are due after these times.
func (d *driven) claim(in ...time.Duration) (keys []run.Key, effects []claim.Effect) {
	d.after(0)
	polled := make([]claim.Polled, len(in))
	for i := range polled {
		d.claims++
		polled[i].Run = run.Run{ID: run.ID(fmt.Sprint(d.claims)), Fence: 1, NotBefore: d.now().Wall.Add(in[i])}
		keys = append(keys, polled[i].Run.Key())
	}
	c := d.Decide(run.QueueRuns, polled, d.now())
	return keys, d.after(0, claim.Claimed{Queue: c.Queue, Number: c.Number})
}

func TestAHeartbeatSaysWhatIsAhead(t *testing.T) {
	const soon = 900 * time.Millisecond
	d := drive(100)
	d.claim(soon, soon, soon, 5*time.Second)
	b := d.Heartbeat(d.now())
	require.Equal(t, 5*time.Second, b.Ahead)
	require.Equal(t, 97, b.Slots.Free)
	last, _ := d.claim(9 * time.Second)
	require.Equal(t, 9*time.Second, d.Heartbeat(d.now()).Ahead)
	d.after(0, claim.Controlled{Control: run.Control{Type: run.ControlRecall, Cluster: "cluster-a", Run: last[0].ID, Fence: 1, At: d.now().Wall}})
	require.Equal(t, 5*time.Second, d.Heartbeat(d.now()).Ahead)
}
