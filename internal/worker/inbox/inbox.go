package inbox

import "github.com/belfry-cron/belfry/internal/core/claim"

// Inbox is the only way from other goroutines to the loop. Any goroutine may send an input or ask a question,
// and only the loop receives. It takes requests in the order in which they were sent, so an answer reflects every
// input that was sent before the question.
//
// The loop itself must not send or ask, because nobody else would make room or answer.
type Inbox struct {
	requests chan Request
	stopped  chan struct{}
}

// Request is either an input for claim.State or a question.
type Request struct {
	Input    claim.Input
	Question Question
}

// New returns the inbox for a loop that has not started yet.
func New() *Inbox { return &Inbox{requests: make(chan Request, 256), stopped: make(chan struct{})} }

// Requests returns the channel from which the loop receives.
func (b *Inbox) Requests() <-chan Request { return b.requests }

// Stop records that the loop has ended, and releases all goroutines that wait for it. It must be called only once.
func (b *Inbox) Stop() { close(b.stopped) }

// Stopped returns a channel that is closed when the loop has ended.
func (b *Inbox) Stopped() <-chan struct{} { return b.stopped }

// Send passes an input to the loop, and only waits if the inbox is full. Once the loop has ended, the input is
// dropped.
func (b *Inbox) Send(in claim.Input) {
	select {
	case b.requests <- Request{Input: in}:
	case <-b.stopped:
	}
}

// Reply carries the answer to one question back to the goroutine that has asked. The answer is stored here and not
// sent over the channel, because a buffered channel of answers would cost one more allocation for each question.
type Reply[Answer any] struct {
	answer Answer
	sent   chan struct{}
}

// Send hands over the answer, and never blocks. The loop must call it exactly once for each question.
func (r *Reply[Answer]) Send(answer Answer) {
	r.answer = answer
	r.sent <- struct{}{}
}

// ask passes q to the loop, and waits for the answer. reply must be the Reply of q. If the loop has ended without
// answering, ask returns the zero answer and false.
func ask[Answer any](b *Inbox, q Question, reply *Reply[Answer]) (answer Answer, answered bool) {
	reply.sent = make(chan struct{}, 1)
	select {
	case b.requests <- Request{Question: q}:
	case <-b.stopped:
		return answer, false
	}
	select {
	case <-reply.sent:
		return reply.answer, true
	case <-b.stopped:
		// Answering may have been the last thing that the loop did.
		return reply.answer, len(reply.sent) > 0
	}
}
