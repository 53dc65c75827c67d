package message

import (
	"errors"
	"slices"
	"time"
)

const (
	// linger is how long the first transaction of a topic waits for other runs of the same due time.
	linger = 2 * time.Millisecond
	// maxBatch bounds the messages of a transaction.
	maxBatch = 1000
	// maxDiscarded is how many transactional IDs may wait for their abort because of one topic.
	maxDiscarded = 2
	// A topic is stalled when it has had work and no commit for stallAfter. Only maxStalled
	// attempts wait for it then.
	stallAfter, maxStalled = 3 * time.Second, 16
)

var errStalled = errors.New("earlier messages are still waiting to be sent")

// queue holds the messages that wait for one topic. Executor.mu guards it.
type queue struct {
	topic   string
	waiting []*message
	// sending says that a goroutine works the queue off.
	sending bool
	// discarded counts the producers that failed on this topic and are not ready again.
	discarded int
	// progress is when the queue was last idle, or a transaction was committed.
	progress time.Time
}

// enqueue adds m to the queue of its topic, or gives it its result at once.
func (e *Executor) enqueue(m *message) {
	e.mu.Lock()
	defer e.mu.Unlock()
	name := m.attempt.Kafka.Topic
	q := e.queues[name]
	if q == nil {
		q = &queue{topic: name}
		e.queues[name] = q
	}
	if !q.sending && q.discarded < maxDiscarded {
		q.progress = time.Now()
	}
	if time.Since(q.progress) > stallAfter {
		if q.waiting = slices.DeleteFunc(q.waiting, (*message).abandoned); len(q.waiting) >= maxStalled {
			m.result <- notSent(errStalled)
			return
		}
	}
	q.waiting = append(q.waiting, m)
	e.wake(q)
}

// wake starts to work q off if that is possible, and deletes it if it is idle. The caller holds mu.
func (e *Executor) wake(q *queue) {
	switch {
	case q.sending:
	case len(q.waiting) > 0 && q.discarded < maxDiscarded:
		q.sending = true
		e.running.Go(func() {
			<-time.After(linger)
			for batch := e.next(q); len(batch) > 0; batch = e.next(q) {
				e.send(q, batch)
			}
		})
	case len(q.waiting) == 0 && q.discarded == 0:
		delete(e.queues, q.topic)
	}
}

// next takes the messages of the next transaction off q. If it returns none, the caller must end.
func (e *Executor) next(q *queue) []*message {
	e.mu.Lock()
	defer e.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, (*message).abandoned)
	if len(q.waiting) == 0 || q.discarded >= maxDiscarded {
		q.sending = false
		e.wake(q)
		return nil
	}
	n := 1
	for !q.waiting[0].alone && n < min(len(q.waiting), maxBatch) && !q.waiting[n].alone {
		n++
	}
	batch := slices.Clone(q.waiting[:n])
	q.waiting = slices.Delete(q.waiting, 0, n)
	return batch
}

// discard has the transaction of p aborted, and charges p to q until its ID can be used again.
func (e *Executor) discard(q *queue, p *producer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	q.discarded++
	p.discarded <- func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		q.discarded--
		e.wake(q)
	}
}

// progressed notes that a transaction of q was committed.
func (e *Executor) progressed(q *queue) {
	e.mu.Lock()
	defer e.mu.Unlock()
	q.progress = time.Now()
}
