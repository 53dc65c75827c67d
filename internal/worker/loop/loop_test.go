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
	"github.com/belfry-cron/belfry/internal/worker/status"
)

func newLoop() *Loop {
	self := &incarnation.Self{StartedAt: time.Now()}
	cfg := Config{Self: self, Inbox: inbox.New(), Control: &status.Control{}, Drain: &status.Drain{}, Summary: &status.Summary{}}
	return New(cfg, claim.New(claim.Config{Slots: 1}))
}

// ask calls question on another goroutine, lets the loop handle its inbox once, and returns the answer.
func ask[Answer any](t *testing.T, l *Loop, question func() (Answer, bool)) (answer Answer) {
	answered := make(chan bool)
	go func() {
		var ok bool
		answer, ok = question()
		answered <- ok
	}()
	synctest.Wait() // the loop is busy until the question is in the inbox
	l.handle(<-l.cfg.Inbox.Requests())
	require.True(t, <-answered)
	return answer
}

// TestAnswersReflectEarlierInputs checks that the answer to a question reflects all earlier inputs, even if
// they have piled up while the loop was busy. Otherwise an aborted claim could still seem to be in progress
// when its runs are polled again.
func TestAnswersReflectEarlierInputs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoop()
		for range 2000 {
			polled := []claim.Polled{{Run: run.Run{ID: "a", Fence: 1}}}
			decision := ask(t, l, func() (inbox.Decision, bool) { return l.cfg.Inbox.Decide(run.QueueRuns, polled) })
			require.Equal(t, run.EventClaimed, decision.Claim.Verdicts[0].Event)
			l.cfg.Inbox.Send(claim.Unclaimed{Queue: decision.Claim.Queue, Number: decision.Claim.Number})
			heartbeat := ask(t, l, l.cfg.Inbox.Heartbeat)
			require.Zero(t, heartbeat.Runs)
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
