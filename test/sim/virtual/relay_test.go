//go:build synctests

package virtual

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// After spinLimit fetches at one instant, a connection's answers take spinDelay each.
const spinLimit, spinDelay = 20, 200 * time.Millisecond

var errHangUp = errors.New("the broker closes the connection")

// relay stands between the processes and the brokers, and replaces answers. The test's own clients
// do not use it.
type relay struct {
	network dialFunc
	log     *slog.Logger
	dealer  dealer
	epochs  epochs
	delayed delayed
	// scene, if set, answers all requests.
	scene atomic.Pointer[answerFunc]
	// sent has the kinds of all requests so far as its keys.
	sent sync.Map
}

// answerFunc answers a request. An error closes the connection.
type answerFunc func(*call) (kmsg.Response, error)

func newRelay(network dialFunc, seed uint64, log *slog.Logger) *relay {
	return &relay{network: network, log: log, dealer: dealer{dice: rand.New(rand.NewPCG(seed, 1))}}
}

// call is a request on its way to a broker.
type call struct {
	req      kmsg.Request
	process  string
	broker   int32
	upstream *upstream
	// abandoned is closed when the client has closed the connection.
	abandoned <-chan struct{}
}

func (c *call) key() kmsg.Key { return kmsg.Key(c.req.Key()) }

// dialer returns the network of a process.
func (r *relay) dialer(process string) dialFunc {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		at, err := netip.ParseAddrPort(strings.Replace(address, "localhost", "127.0.0.1", 1))
		if err != nil {
			return nil, err
		}
		near, far := net.Pipe()
		c := &clientConn{Conn: near, requests: make(chan []byte, 64)}
		c.closed, c.close = context.WithCancel(context.Background())
		go r.serve(c, far, call{process: process, broker: int32(at.Port()) - firstPort})
		return c, nil
	}
}

// serve answers the requests of a connection one after the other, as Kafka does.
func (r *relay) serve(client *clientConn, answers net.Conn, base call) {
	defer client.close()
	defer func() { _ = answers.Close() }()
	base.upstream, base.abandoned = newUpstream(r.network), client.closed.Done()
	context.AfterFunc(client.closed, base.upstream.close)
	var pace pace
	for {
		select {
		case <-base.abandoned:
			return
		case frame := <-client.requests:
			req, id, err := decodeRequest(frame)
			if err != nil {
				panic(fmt.Sprintf("%s sent a broken request: %v", base.process, err))
			}
			c := base
			c.req = req
			maySpin := c.key() == kmsg.Fetch || c.key() == kmsg.InitProducerID
			if maySpin && pace.spins() {
				r.log.Warn("busy loop", "process", c.process, "request", c.key().Name(), "subject", c.subject())
				<-time.After(spinDelay)
			}
			resp, err := r.answer(&c)
			if err != nil {
				return
			}
			if _, err := answers.Write(encodeResponse(resp, id)); err != nil {
				return
			}
		}
	}
}

// pace counts the requests of a connection that came without a pause.
type pace struct {
	last  time.Time
	count int
}

// spins counts a request, and reports whether the client is in a busy loop. A consumer is in one while
// a broker refuses one of its partitions, and a producer can be while it asks for a new epoch.
// Without a delay, virtual time would never advance.
func (p *pace) spins() bool {
	if time.Since(p.last) > spinDelay || p.count < spinLimit && time.Since(p.last) > 0 {
		p.count = 0
	}
	p.last = time.Now()
	p.count++
	return p.count >= spinLimit
}

func (r *relay) answer(c *call) (kmsg.Response, error) {
	r.sent.LoadOrStore(c.key(), true)
	r.deliverBefore(c)
	if scene := r.scene.Load(); scene != nil {
		return (*scene)(c)
	}
	row, hit := r.dealer.pick(c)
	if !hit {
		return r.forward(c)
	}
	r.log.Info(row.String(), "process", c.process, "subject", c.subject())
	if row.timing == late {
		return nil, r.delay(c)
	}
	var genuine kmsg.Response
	if row.timing == after || needsGenuine(c.req) {
		var err error
		if genuine, err = r.forward(c); err != nil {
			return nil, err
		}
	}
	if row.err == nil {
		return nil, errHangUp
	}
	// A broker says this only of records that it has. Clients take it as a success.
	if row.err == kerr.DuplicateSequenceNumber && !appended(genuine) {
		r.log.Info("the records were not appended", "process", c.process)
		return genuine, nil
	}
	return failure(c.req, genuine, row.err), nil
}

// appended reports whether the broker has taken all records of a Produce request.
func appended(resp kmsg.Response) bool {
	for _, t := range resp.(*kmsg.ProduceResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return false
			}
		}
	}
	return true
}

// forward returns the answer of a healthy broker.
func (r *relay) forward(c *call) (kmsg.Response, error) {
	if resp := r.epochs.answerStale(c.req); resp != nil {
		return resp, nil
	}
	resp, err := c.upstream.ask(c.broker, c.req)
	if err != nil {
		return nil, err
	}
	r.epochs.observe(c.req, resp)
	if ends, ok := resp.(*kmsg.OffsetForLeaderEpochResponse); ok {
		err = completeEpochEnds(c, ends)
	}
	return resp, err
}

// play lets answer handle all requests until stop is called.
func (r *relay) play(answer answerFunc) (stop func()) {
	r.scene.Store(&answer)
	return func() { r.scene.Store(nil) }
}

// subject returns the transactional ID, the group or the first topic that a request is about, or "".
func (c *call) subject() string {
	if id := c.transactionalID(); id != "" {
		return id
	}
	body := reflect.ValueOf(c.req).Elem()
	for _, name := range []string{"Groups", "Topics"} {
		if list := body.FieldByName(name); list.IsValid() && list.Len() > 0 {
			body = list.Index(0)
			break
		}
	}
	if body.Kind() == reflect.String {
		return body.String()
	}
	if name := cmp.Or(text(body, "Group"), text(body, "Topic")); name != "" {
		return name
	}
	if id := body.FieldByName("TopicID"); id.IsValid() {
		return fmt.Sprintf("%x", id.Interface())
	}
	return ""
}

// transactionalID returns that of the request, or "".
func (c *call) transactionalID() string {
	body := reflect.ValueOf(c.req).Elem()
	return cmp.Or(text(body, "TransactionalID"), text(body, "TransactionID"))
}

// text returns a field of a request that is a string or points to one, or "" if there is none.
func text(body reflect.Value, name string) string {
	if field := reflect.Indirect(body.FieldByName(name)); field.IsValid() {
		return field.String()
	}
	return ""
}
