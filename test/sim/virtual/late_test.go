//go:build synctests

package virtual

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// longestDelay is when a delayed request arrives at the latest.
const longestDelay = 10 * time.Second

// delayed contains the requests that are stuck in the network. Linux goes on sending the data of a closed
// socket, so such a request can arrive after the client has repeated it and moved on. What it then
// does is up to the broker.
type delayed struct {
	mu     sync.Mutex
	copies []*lateCopy
}

type lateCopy struct {
	subject string
	// repeated says that the client has sent another request of this kind since.
	repeated bool
	key      kmsg.Key
	deliver  func()
}

// delay holds a request back. The client gets no answer: it times out, or its connection breaks.
func (r *relay) delay(c *call) error {
	held := &lateCopy{subject: c.subject(), key: c.key(), deliver: sync.OnceFunc(func() {
		go func() {
			r.log.Info("a late "+c.key().Name()+" arrives", "process", c.process, "subject", c.subject())
			own := *c
			own.upstream = newUpstream(r.network)
			defer own.upstream.close()
			_, _ = r.forward(&own) // nobody waits for the answer
		}()
	})}
	time.AfterFunc(longestDelay, held.deliver)
	r.delayed.mu.Lock()
	r.delayed.copies = append(r.delayed.copies, held)
	r.delayed.mu.Unlock()
	if r.dealer.oneIn(2) {
		select {
		case <-c.abandoned:
		case <-time.After(longestDelay):
		}
	}
	return errHangUp
}

// deliverBefore lets some of the delayed requests arrive just before a later one about the same subject.
// That is where they do harm, and a random time would hardly ever fall inside a transaction.
func (r *relay) deliverBefore(c *call) {
	r.delayed.mu.Lock()
	before := len(r.delayed.copies)
	r.delayed.copies = slices.DeleteFunc(r.delayed.copies, func(held *lateCopy) (delivered bool) {
		if held.subject != c.subject() {
			return false
		}
		if !held.repeated {
			held.repeated = held.key == c.key()
			return false
		}
		if !r.dealer.oneIn(3) {
			return false
		}
		held.deliver()
		return true
	})
	delivered := len(r.delayed.copies) < before
	r.delayed.mu.Unlock()
	if delivered {
		<-time.After(time.Millisecond) // the broker has acted before any time passes
	}
}

// delayCommits delays many commits. Few of them arrive at the one moment at which they tear a transaction.
func (t *trial) delayCommits() {
	var commits atomic.Int64
	defer t.relay.play(func(c *call) (kmsg.Response, error) {
		if c.key() == kmsg.EndTxn && t.relay.dealer.oneIn(4) {
			commits.Add(1)
			return nil, t.relay.delay(c)
		}
		return t.relay.forward(c)
	})()
	t.pass(40 * time.Second)
	t.requireHits(commits.Load())
}

// obscureCommits answers many commits with an error after they have taken effect. The row of that
// error hits too few of them to repeat a claim reliably.
func (t *trial) obscureCommits() {
	var commits atomic.Int64
	defer t.relay.play(func(c *call) (kmsg.Response, error) {
		resp, err := t.relay.forward(c)
		if err == nil && c.key() == kmsg.EndTxn && t.relay.dealer.oneIn(4) {
			commits.Add(1)
			return failure(c.req, resp, kerr.UnknownServerError), nil
		}
		return resp, err
	})()
	t.pass(30 * time.Second)
	t.requireHits(commits.Load())
}
