package loop

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/process"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

func newLoop() *Loop {
	p := &process.Process{Self: &incarnation.Self{StartedAt: time.Now()}, Inbox: inbox.New(), Status: &status.Worker{}}
	return New(p, Config{}, claim.New(claim.Config{Slots: 1}))
}

// TestAnswersReflectEarlierInputs checks that the answer to a question reflects all earlier inputs, even if
// they have piled up while the loop was busy. Otherwise an aborted claim could still seem to be in progress
// when its runs are polled again.
func TestAnswersReflectEarlierInputs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoop()
		ask := func(question any) {
			answered := make(chan bool)
			go func() { answered <- l.p.Inbox.Ask(question) }()
			synctest.Wait() // the loop is busy until the question is in the inbox
			l.handle(<-l.p.Inbox.Requests)
			require.True(t, <-answered)
		}
		for range 2000 {
			decision := inbox.Decide{Queue: run.QueueRuns, Polled: []claim.Polled{{Run: run.Run{ID: "a", Fence: 1}}}}
			ask(&decision)
			require.Equal(t, run.EventClaimed, decision.Claim.Verdicts[0].Event)
			l.p.Inbox.Send(claim.Unclaimed{Queue: decision.Claim.Queue, Number: decision.Claim.Number})
			var heartbeat inbox.Heartbeat
			ask(&heartbeat)
			require.Zero(t, heartbeat.Answer.Runs)
		}
	})
}

// TestAnInstantThatPassesDuringACallIsNotLost lets the time to announce a run pass while the loop
// does something else than a step.
func TestAnInstantThatPassesDuringACallIsNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoop()
		l.Step(claim.HeartbeatAcked{}, claim.ControlRead{})
		r := run.Run{ID: "a", Fence: 1, NotBefore: time.Now().Add(claim.StartAhead + 100*time.Millisecond)}
		said := l.state.Decide(run.QueueRuns, []claim.Polled{{Run: r}}, l.now())
		l.Step(claim.Claimed{Queue: said.Queue, Number: said.Number})
		timer := time.NewTimer(101 * time.Millisecond)
		free := <-timer.C
		l.sleep(timer)
		<-timer.C
		require.Zero(t, time.Since(free))
	})
}
