package front

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxConns limits the open connections. Each member needs a handful.
	maxConns = 1024

	// maxUnauthenticated limits the unauthenticated connections. It is much lower
	// than maxConns, so that unauthenticated clients cannot use all
	// connections.
	maxUnauthenticated = 128

	// After an error, the front waits before it accepts connections again. The
	// wait doubles up to the maximum.
	acceptBackoff, acceptMostBackoff = 5 * time.Millisecond, time.Second
)

// Limits contains the limits for clients. Tests use smaller ones.
type Limits struct {
	Conns, Unauthenticated int
	Auth, Frame, Idle      time.Duration
}

// DefaultLimits returns the documented limits.
func DefaultLimits() Limits {
	return Limits{Conns: maxConns, Unauthenticated: maxUnauthenticated, Auth: authTimeout, Frame: frameTime, Idle: idleTime}
}

// refusal is the reason why a connection was refused or closed. It is also a
// metric's label.
type refusal string

const (
	refusedFull      refusal = "full"      // too many connections
	refusedStrangers refusal = "strangers" // too many unauthenticated connections
	refusedFrame     refusal = "frame"     // the request is invalid or too large
	refusedEarly     refusal = "early"     // the request is not allowed before authentication
	refusedSecret    refusal = "secret"    // authentication failed
	refusedSlow      refusal = "slow"      // the request or the answer took too long
	refusedIdle      refusal = "idle"      // no request for a long time
)

// Front is the listener that the broker uses. It protects the broker, which
// trusts all requests, stops listening after the first error, and has no
// limits.
type Front struct {
	listener net.Listener
	log      *slog.Logger
	limits   Limits
	metrics  *metrics
	login    string // explains how to authenticate

	hostUsers string       // see Options
	ofHosts   atomic.Int64 // connections of hosts, which have limits of their own

	mechanism     string
	failure       func() error
	transactionOf func(pid int64) (id string, known bool)
	hold          Hold // may be nil

	Requests  requests      // set before the first connection is accepted
	accepted  chan net.Conn // connections for the broker
	accepting atomic.Bool   // false while accepting fails
	done      chan struct{}
	once      sync.Once

	mu                    sync.Mutex
	open, unauthenticated int
	said                  time.Time // when a refusal was last logged
	unsaid                int       // refusals since then
}

// Options are the options of a front.
type Options struct {
	// Mechanism is the SASL mechanism, and Login tells clients how to authenticate.
	Mechanism, Login string
	// HostUsers is the prefix of the users that can only log in through ListenForHosts.
	HostUsers string
	Limits    Limits
	Registry  prometheus.Registerer // may be nil
	Log       *slog.Logger

	// Failure returns an error once no more requests may be passed on or answered.
	Failure func() error
	// TransactionOf returns the transactional ID of a producer, or "" if it has none.
	TransactionOf func(pid int64) (id string, known bool)
}

// New returns a front that accepts no client before Serve is called.
func New(l net.Listener, o Options) *Front {
	f := &Front{
		listener: l, log: o.Log, limits: o.Limits, login: o.Login, mechanism: o.Mechanism,
		transactionOf: o.TransactionOf, failure: o.Failure, hostUsers: o.HostUsers,
		accepted: make(chan net.Conn), done: make(chan struct{}),
	}
	f.accepting.Store(true)
	f.metrics = newMetrics(o.Registry, f)
	return f
}

// Serve asks the broker which requests it can answer, and then accepts clients
// until the front is closed.
func (f *Front) Serve(hold Hold) error {
	f.hold = hold
	var err error
	if f.Requests, err = f.queryVersions(); err != nil {
		return fmt.Errorf("asking the broker for its requests: %w", err)
	}
	go f.run(f.listener, f.enter)
	return nil
}

// queryVersions asks the broker which requests it can answer.
func (f *Front) queryVersions() (requests, error) {
	ours, theirs := net.Pipe()
	defer func() { _ = ours.Close() }()
	if err := ours.SetDeadline(time.Now().Add(frameTime)); err != nil {
		return nil, err
	}
	if !f.handOver(theirs) {
		return nil, net.ErrClosed
	}
	req := kmsg.NewPtrApiVersionsRequest()
	if _, err := ours.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 0)); err != nil {
		return nil, err
	}
	start := make([]byte, 8) // the length and the correlation ID
	if _, err := io.ReadFull(ours, start); err != nil {
		return nil, err
	}
	body := make([]byte, binary.BigEndian.Uint32(start)-4)
	if _, err := io.ReadFull(ours, body); err != nil {
		return nil, err
	}
	resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
	if err := resp.ReadFrom(body); err != nil {
		return nil, err
	}
	return newRequests(resp.ApiKeys), nil
}

// run accepts connections. It continues after errors, such as too many open
// files.
func (f *Front) run(l net.Listener, enter func(net.Conn)) {
	backoff := acceptBackoff
	for {
		c, err := l.Accept()
		switch {
		case err == nil:
			backoff = acceptBackoff
			if !f.accepting.Swap(true) {
				f.log.Info("the embedded broker accepts connections again")
			}
			enter(c)
			continue
		case f.ended(), errors.Is(err, net.ErrClosed):
			return
		}
		f.metrics.acceptErrors.Inc()
		if f.accepting.Swap(false) {
			f.log.Error("the embedded broker cannot accept connections; retrying", "error", err)
		}
		select {
		case <-f.done:
			return
		case <-time.After(backoff):
		}
		backoff = min(2*backoff, acceptMostBackoff)
	}
}

// enter passes a new connection to the broker, unless there are too many.
func (f *Front) enter(c net.Conn) {
	if why := f.reserve(); why != "" {
		_ = f.refuse(why, c, fmt.Errorf("the limit of %d connections, or of %d unauthenticated ones, is reached", f.limits.Conns, f.limits.Unauthenticated))
		_ = c.Close() // it was never used
		return
	}
	guarded, err := newConn(c, f)
	if err != nil || !f.handOver(guarded) {
		_ = guarded.Close()
	}
}

// reserve counts a new, unauthenticated connection, or returns the reason why
// there are too many.
func (f *Front) reserve() refusal {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.open >= f.limits.Conns:
		return refusedFull
	case f.unauthenticated >= f.limits.Unauthenticated:
		return refusedStrangers
	}
	f.open++
	f.unauthenticated++
	return ""
}

// admit is called when a connection has authenticated.
func (f *Front) admit() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unauthenticated--
}

// release is called when a connection has been closed.
func (f *Front) release(unauthenticated bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open--
	if unauthenticated {
		f.unauthenticated--
	}
}

func (f *Front) connections() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.open + int(f.ofHosts.Load())
}

// refuse counts a refusal and returns it as an error. It logs at most one
// refusal per minute.
func (f *Front) refuse(why refusal, c net.Conn, err error) error {
	f.metrics.refused.WithLabelValues(string(why)).Inc()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unsaid++
	if now := time.Now(); now.Sub(f.said) > time.Minute {
		f.log.Warn("the embedded broker refused a client", "client", c.RemoteAddr().String(), "reason", string(why), "error", err,
			"refused_since_last_said", f.unsaid)
		f.said, f.unsaid = now, 0
	}
	return err
}

// handOver waits until the broker accepts the connection.
func (f *Front) handOver(c net.Conn) bool {
	select {
	case f.accepted <- c:
		return true
	case <-f.done:
		return false
	}
}

func (f *Front) ended() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}

// Accept is called by the broker. It only fails when the front is closed.
func (f *Front) Accept() (net.Conn, error) {
	select {
	case c := <-f.accepted:
		return c, nil
	case <-f.done:
		return nil, net.ErrClosed
	}
}

// Addr returns the address for clients.
func (f *Front) Addr() net.Addr { return f.listener.Addr() }

// Close stops listening. The broker closes the connections.
func (f *Front) Close() error {
	err := net.ErrClosed
	f.once.Do(func() {
		close(f.done)
		err = f.listener.Close()
	})
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Accepting is false while accepting connections fails.
func (f *Front) Accepting() bool { return f.accepting.Load() }

// Done is closed when the front is.
func (f *Front) Done() <-chan struct{} { return f.done }
