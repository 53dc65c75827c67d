package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
)

const (
	// The bounds of the backoff after a connection that got no answer. It doubles with each such
	// connection, and halves with each that gets one.
	firstConnectBackoff, lastConnectBackoff = 250 * time.Millisecond, 4 * time.Second
	// limitFor is how long after its backoff a broker still gets one new connection at a time.
	limitFor = 10 * time.Second
	// limiterPoll is how often a waiting dial looks whether it may go on.
	limiterPoll = 10 * time.Millisecond
	// failedDialPause is the least time that a refused dial takes. It is short, because the requests for a
	// dead broker fail one after the other.
	failedDialPause = 2 * time.Millisecond
)

// DialLimiter slows the new connections of a process to a broker that leaves them unanswered.
//
// A broker with a quota (max.connection.creation.rate) lets new connections wait in its accept queue.
// Those that a client has given up stay there and use the quota, so clients that simply dial again
// keep each other out for ever. The zero value is ready for use.
type DialLimiter struct {
	mu      sync.Mutex
	limited map[string]*dialLimit // by address
}

type dialLimit struct {
	backoff time.Duration
	until   time.Time // the end of the backoff
	pending bool      // a connection waits for its first answer
}

// wrap returns dial with the limit. A dial that has waited for timeout fails.
func (l *DialLimiter) wrap(dial dialFunc, timeout time.Duration) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		held, ok := l.admit(address)
		for began := time.Now(); !ok; held, ok = l.admit(address) {
			if time.Since(began) >= timeout {
				return nil, fmt.Errorf("%s is slow to accept new connections: %w", address,
					&net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded})
			}
			if !clock.Sleep(ctx, limiterPoll) {
				return nil, ctx.Err()
			}
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			l.settle(address, held, false, false)
			// A producer that needs an ID dials again without a pause if it has no other broker to try.
			if Classify(err) != ClassTimeout {
				clock.Sleep(ctx, failedDialPause)
			}
			return nil, err
		}
		opened := time.Now()
		return &newConn{Conn: conn, settle: func(err error) {
			gaveUp := errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed)
			l.settle(address, held, err == nil, gaveUp && time.Since(opened) >= minTimeout)
		}}, nil
	}
}

// admit reports whether a dial may begin. If the address has a limit, the dial holds it until settle.
func (l *DialLimiter) admit(address string) (held *dialLimit, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.limited, func(_ string, d *dialLimit) bool { return !d.pending && time.Since(d.until) > limitFor })
	d := l.limited[address]
	if d == nil {
		return nil, true
	}
	if d.pending || time.Now().Before(d.until) {
		return nil, false
	}
	d.pending = true
	return d, true
}

// settle records what became of a dial. Connections from before the limit count as one.
func (l *DialLimiter) settle(address string, held *dialLimit, answered, abandoned bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if held == nil {
		if !abandoned || l.limited[address] != nil {
			return
		}
		if l.limited == nil {
			l.limited = map[string]*dialLimit{}
		}
		held = &dialLimit{}
		l.limited[address] = held
	}
	held.pending = false
	if answered {
		held.backoff /= 2
	} else if abandoned {
		held.backoff = min(max(2*held.backoff, firstConnectBackoff), lastConnectBackoff)
		held.until = time.Now().Add(held.backoff/2 + rand.N(held.backoff/2))
	}
}

// newConn calls settle with the error of its first read, or when it is closed before that ends.
type newConn struct {
	net.Conn

	once   sync.Once
	settle func(error)
}

// Read implements net.Conn.
func (c *newConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.once.Do(func() { c.settle(err) })
	return n, err
}

// Close implements net.Conn.
func (c *newConn) Close() error {
	c.once.Do(func() { c.settle(net.ErrClosed) })
	return c.Conn.Close()
}
