package inbox

import (
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Inbox is the only way from other goroutines to the loop. Any goroutine may call Send and Ask, and only the
// loop receives. It takes requests in the order in which they were sent, so an answer reflects every input
// that was sent before the question.
type Inbox struct {
	Requests chan Request
	// Stopped is closed by the loop when it has ended.
	Stopped chan struct{}
}

// Request is either an input for claim.State or a question.
type Request struct {
	Input claim.Input
	// Question points to one of the structs below. The loop fills in its answer, and then sends on Answered.
	Question any
	Answered chan struct{}
}

type (
	// Limit asks how many runs to poll from Queue. A claimer asks before each poll. If the answer Runs is 0,
	// the loop closes CanPoll once the worker can take runs again.
	Limit struct {
		Queue   run.Queue
		Runs    int
		CanPoll chan struct{}
	}

	// Decide asks what to do with the runs that a claimer has polled from Queue. The answer is Claim, with the
	// number of the latest heartbeat: later ones list the claimed runs.
	Decide struct {
		Queue     run.Queue
		Polled    []claim.Polled
		Claim     claim.Claim
		Heartbeat int64
	}

	// Heartbeat asks what the next heartbeat says about runs and slots.
	Heartbeat struct{ Answer claim.Heartbeat }

	// MayCommit asks whether the transaction of a run may be committed. If the answer is claim.AskAgain, the
	// loop closes Stepped after its next step.
	MayCommit struct {
		Key     run.Key
		Answer  claim.Permission
		Stepped chan struct{}
	}

	// Unavailable asks the loop to return a run that its executor could not begin, and to count the executor
	// as unhealthy for a moment. It has no answer.
	Unavailable struct {
		Key  run.Key
		Kind job.Kind
		Err  error
	}

	// Pressure asks the loop to take note of the host's memory pressure. It has no answer.
	Pressure struct{ Percent float64 }
)

// New returns the inbox for a loop that has not started yet.
func New() *Inbox { return &Inbox{Requests: make(chan Request, 256), Stopped: make(chan struct{})} }

// Send passes an input to the loop, and only waits if the inbox is full. Once the loop has ended, the input is
// dropped. The loop itself must not call Send, because nobody else would make room.
func (b *Inbox) Send(in claim.Input) {
	select {
	case b.Requests <- Request{Input: in}:
	case <-b.Stopped:
	}
}

// Ask passes a question to the loop, and waits until the loop has written the answer into it. It returns false
// if the loop has ended without answering. The loop itself must not call Ask.
func (b *Inbox) Ask(question any) (answered bool) {
	done := make(chan struct{}, 1)
	select {
	case b.Requests <- Request{Question: question, Answered: done}:
	case <-b.Stopped:
		return false
	}
	select {
	case <-done:
		return true
	case <-b.Stopped:
		return len(done) > 0 // answering may have been the last thing that the loop did
	}
}
