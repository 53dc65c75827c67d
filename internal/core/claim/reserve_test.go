package claim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// crowd is a worker with eight slots, whose events Kafka acknowledges at once.
type crowd struct {
	*player
	running map[string][]run.Key // by job, the oldest first
	claimed int
}

func newCrowd(t *testing.T, reserve *int) *crowd {
	t.Helper()
	p := &player{t: t, lanes: 1, state: claim.New(claim.Config{Name: "web1", Slots: 8, Reserve: reserve})}
	c := &crowd{player: p, running: map[string][]run.Key{}}
	c.pass(0)
	return c
}

func (c *crowd) do(in claim.Input) {
	for _, e := range c.state.Step(in, c.now()) {
		switch e := e.(type) {
		case claim.SendStarting:
			c.do(claim.StartingAcked{Key: e.Run.Key()})
			c.do(claim.ControlRead{Asked: c.mono + 1})
		case claim.Exec:
			c.running[e.Run.Job] = append(c.running[e.Run.Job], e.Run.Key())
		case claim.SendFinished:
			c.do(claim.Settled{Key: e.Run.Key()})
		}
	}
}

func (c *crowd) pass(seconds int) {
	for i := 0; i <= seconds; i++ {
		c.mono += time.Duration(min(i, 1)) * time.Second
		c.heartbeat(c.mono)
		c.do(claim.ControlRead{Asked: c.mono})
	}
}

// queue claims n due runs like r.
func (c *crowd) queue(n int, r run.Run) {
	var polled []claim.Polled
	for range n {
		c.claimed++
		r.ID, r.Fence, r.Attempt, r.NotBefore, r.StagedAt = run.ID(fmt.Sprint(c.claimed)), 1, 1, c.now().Wall, c.now().Wall
		polled = append(polled, claim.Polled{Run: r})
	}
	decided := c.state.Decide(run.QueueRuns, polled, c.now())
	c.hear()
	c.do(claim.Claimed{Queue: decided.Queue, Number: decided.Number})
	c.pass(1)
}

// end ends the run of a job that has the given place among its running ones.
func (c *crowd) end(name string, place int) {
	key := c.running[name][place]
	c.running[name] = append(c.running[name][:place:place], c.running[name][place+1:]...)
	c.do(claim.Exited{Key: key, Outcome: run.Outcome{State: run.StateSucceeded}})
	c.pass(0)
}

func TestOneJobLeavesSlotsToOthers(t *testing.T) {
	for _, host := range []string{"", "web1"} {
		c, free := newCrowd(t, nil), 8
		for i, name := range []string{"hangs", "hangs-too", "backup"} {
			want := []int{6, 1, 1}[i]
			c.queue(10, run.Run{Job: name, Host: host})
			require.Len(t, c.running[name], want, "starts of %s on %q", name, host)
			free -= want
			require.Equal(t, free, c.state.Heartbeat(c.now()).Slots.Free, "after %s on %q", name, host)
		}
	}
}

func TestAJobThatHasReachedItsShareIsNamedAndNotOverdue(t *testing.T) {
	c := newCrowd(t, nil)
	c.queue(10, run.Run{Job: "hangs"})
	require.Equal(t, []member.LimitedJob{{Job: "hangs", Running: 6}}, c.state.Heartbeat(c.now()).Slots.Limited)
	c.pass(10)
	require.Equal(t, []member.LimitedJob{{Job: "hangs", Running: 6, Overdue: 4}}, c.state.Heartbeat(c.now()).Slots.Limited)
	overdue, _ := c.state.Overdue(c.now())
	require.Zero(t, overdue, "the worker is not at fault")
}

func TestTheReserveCanBeChanged(t *testing.T) {
	for percent, want := range map[int]int{0: 8, 1: 7, 50: 4, 100: 1} {
		c := newCrowd(t, &percent)
		c.queue(10, run.Run{Job: "hangs"})
		require.Len(t, c.running["hangs"], want, "with %d %%", percent)
	}
}

func TestMaxParallelGetsReservedSlots(t *testing.T) {
	c := newCrowd(t, nil)
	c.queue(10, run.Run{Job: "wide", UsesReserve: true})
	require.Len(t, c.running["wide"], 8)
}

func TestShortRunsGetReservedSlots(t *testing.T) {
	c := newCrowd(t, nil)
	c.queue(100, run.Run{Job: "short"})
	c.end("short", 0)
	require.Len(t, c.running["short"], 8)

	c.queue(10, run.Run{Job: "long"})
	for range 4 {
		c.end("short", 0)
	}
	require.Len(t, c.running["long"], 4, "short runs do not keep another job from its half")
	require.Len(t, c.running["short"], 4)
}

func TestAJobWhoseRunsHangIsNotShort(t *testing.T) {
	c := newCrowd(t, nil)
	c.queue(2, run.Run{Job: "sync"})
	c.end("sync", 1)
	for range 10 {
		c.queue(1, run.Run{Job: "sync"})
	}
	require.Len(t, c.running["sync"], 6, "its runs were short, and now all hang")

	c.pass(10)
	c.end("sync", 5)
	c.end("sync", 5)
	require.Len(t, c.running["sync"], 6, "some are short, but others hang")
}
