package broker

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

// limits contains the limits for clients. Tests use smaller ones.
type limits struct {
	conns, unauthenticated int
	auth, frame, idle      time.Duration
}

func defaultLimits() limits {
	return limits{conns: maxConns, unauthenticated: maxUnauthenticated, auth: authTimeout, frame: frameTime, idle: idleTime}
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

// front is the listener that the broker uses. It protects the broker, which
// trusts all requests, stops listening after the first error, and has no
// limits.
type front struct {
	listener net.Listener
	log      *slog.Logger
	limits   limits
	metrics  *metrics
	login    string // explains how to authenticate

	hostUsers string       // see Options
	ofHosts   atomic.Int64 // connections of hosts, which have limits of their own

	durability *durability // nil unless single writes are synced

	requests  requests      // set before the first connection is accepted
	accepted  chan net.Conn // connections for the broker
	accepting atomic.Bool   // false while accepting fails
	done      chan struct{}
	once      sync.Once

	mu                    sync.Mutex
	open, unauthenticated int
	said                  time.Time // when a refusal was last logged
	unsaid                int       // refusals since then
}

func newFront(l net.Listener, login string, o Options) *front {
	f := &front{
		listener: l, log: o.Log, limits: o.limits, login: login, hostUsers: o.HostUsers,
		accepted: make(chan net.Conn), done: make(chan struct{}),
	}
	f.accepting.Store(true)
	f.metrics = newMetrics(o.Registry, f)
	return f
}

// serve asks the broker which requests it can answer, and then accepts clients
// until the front is closed.
func (f *front) serve() error {
	var err error
	if f.requests, err = f.queryVersions(); err != nil {
		return fmt.Errorf("asking the broker for its requests: %w", err)
	}
	go f.run(f.listener, f.enter)
	return nil
}

// queryVersions asks the broker which requests it can answer.
func (f *front) queryVersions() (requests, error) {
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
func (f *front) run(l net.Listener, enter func(net.Conn)) {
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
func (f *front) enter(c net.Conn) {
	if why := f.reserve(); why != "" {
		_ = f.refuse(why, c, fmt.Errorf("the limit of %d connections, or of %d unauthenticated ones, is reached", f.limits.conns, f.limits.unauthenticated))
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
func (f *front) reserve() refusal {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.open >= f.limits.conns:
		return refusedFull
	case f.unauthenticated >= f.limits.unauthenticated:
		return refusedStrangers
	}
	f.open++
	f.unauthenticated++
	return ""
}

// admit is called when a connection has authenticated.
func (f *front) admit() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unauthenticated--
}

// release is called when a connection has been closed.
func (f *front) release(unauthenticated bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open--
	if unauthenticated {
		f.unauthenticated--
	}
}

func (f *front) connections() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.open + int(f.ofHosts.Load())
}

// refuse counts a refusal and returns it as an error. It logs at most one
// refusal per minute.
func (f *front) refuse(why refusal, c net.Conn, err error) error {
	f.metrics.refused.WithLabelValues(string(why)).Inc()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unsaid++
	if now := time.Now(); now.Sub(f.said) > sayEvery {
		f.log.Warn("the embedded broker refused a client", "client", c.RemoteAddr().String(), "reason", string(why), "error", err,
			"refused_since_last_said", f.unsaid)
		f.said, f.unsaid = now, 0
	}
	return err
}

// handOver waits until the broker accepts the connection.
func (f *front) handOver(c net.Conn) bool {
	select {
	case f.accepted <- c:
		return true
	case <-f.done:
		return false
	}
}

func (f *front) ended() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}

// Accept is called by the broker. It only fails when the front is closed.
func (f *front) Accept() (net.Conn, error) {
	select {
	case c := <-f.accepted:
		return c, nil
	case <-f.done:
		return nil, net.ErrClosed
	}
}

// Addr returns the address for clients.
func (f *front) Addr() net.Addr { return f.listener.Addr() }

// Close stops listening. The broker closes the connections.
func (f *front) Close() error {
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
