package front

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// authTimeout is how long a client may take to authenticate.
	authTimeout = 5 * time.Second

	// frameTime is how long a request may take to arrive after its first byte,
	// and how long a client may take to accept an answer.
	frameTime = 30 * time.Second

	// idleTime is how long a client may send no request. It is also Kafka's
	// default.
	idleTime = 10 * time.Minute

	// scramSteps is the number of answers during an authentication.
	scramSteps = 2
)

// conn is the broker's side of a client's connection. Read only returns frames
// that have been checked. Before authentication, it only returns requests that
// belong to it. The broker reads and writes on separate goroutines.
type conn struct {
	net.Conn
	front *Front
	r     *bufio.Reader
	left  int       // bytes of the checked frame that the broker has not read yet
	host  *hostConn // nil unless it came through the listener for hosts

	// examined is the frame that the broker is reading, if readWrite has taken it from r.
	examined *bytes.Reader
	// awaited has the result of Hold for each request without an answer, by correlation ID.
	awaited sync.Map

	authenticated atomic.Bool
	once          sync.Once

	mu     sync.Mutex
	asked  *header // the unanswered request, before authentication
	steps  int     // successful answers of the authentication so far
	failed bool    // whether the client caused the end of the connection
}

func newConn(c net.Conn, f *Front) (*conn, error) {
	return &conn{Conn: c, front: f, r: bufio.NewReaderSize(c, 4+maxWindow)}, c.SetReadDeadline(time.Now().Add(f.limits.Auth))
}

// Read checks the header of a frame, or all of it before authentication, before
// it returns the frame's length to the broker.
func (c *conn) Read(p []byte) (int, error) {
	if c.left == 0 {
		if err := c.next(); err != nil {
			c.mu.Lock()
			c.failed = true
			c.mu.Unlock()
			return 0, err
		}
	}
	read := c.r.Read
	if c.host != nil && c.host.frame.Len() > 0 {
		read = c.host.frame.Read
	}
	if c.examined != nil {
		read = c.examined.Read
	}
	n, err := read(p[:min(len(p), c.left)])
	c.left -= n
	if c.left == 0 {
		c.examined = nil
	}
	if err != nil {
		err = c.noteTimeout(err, refusedSlow)
	}
	return n, err
}

// next waits for a frame and checks it.
func (c *conn) next() error {
	if c.authenticated.Load() {
		if err := c.SetReadDeadline(time.Now().Add(c.front.limits.Idle)); err != nil {
			return err
		}
	}
	length, err := c.r.Peek(4)
	if err != nil {
		return c.noteTimeout(err, refusedIdle)
	}
	authenticated, most := c.authenticated.Load(), maxFrame // the client may have authenticated in the meantime
	if !authenticated {
		most = maxWindow
	} else if err := c.SetReadDeadline(time.Now().Add(c.front.limits.Frame)); err != nil {
		return err
	}
	size := int64(binary.BigEndian.Uint32(length))
	if size < minFrame || size > int64(most) {
		return c.front.refuse(refusedFrame, c, fmt.Errorf("invalid request size of %d bytes: must be %d to %d", size, minFrame, most))
	}
	frame, err := c.r.Peek(int(min(4+size, 4+maxWindow)))
	if err != nil {
		return c.noteTimeout(err, refusedSlow)
	}
	h, body, err := c.front.Requests.header(frame[4:])
	if err == nil && !authenticated {
		err = h.checkUnauthenticated(body)
	}
	if err == nil && !authenticated {
		err = c.noteRequest(h)
	}
	switch {
	case errors.Is(err, errEarly):
		return c.front.refuse(refusedEarly, c, err)
	case err != nil:
		return c.front.refuse(refusedFrame, c, err)
	}
	switch bodyAt := len(frame) - len(body.Src); {
	case !authenticated:
		err = c.checkLogin(h, body.Src)
	case c.host != nil:
		err = c.readHostRequest(h, bodyAt, 4+size)
	case h.writes() && c.front.hold != nil:
		err = c.readWrite(h, bodyAt, 4+size)
	}
	err = cmp.Or(err, c.front.failure())
	if err == nil {
		c.left = int(4 + size)
	}
	return err
}

// noteTimeout counts clients that exceed a time limit. It logs them, except idle
// clients, which reconnect when they have a request.
func (c *conn) noteTimeout(err error, why refusal) error {
	switch {
	case !errors.Is(err, os.ErrDeadlineExceeded):
	case !c.authenticated.Load():
		return c.front.refuse(refusedSlow, c, fmt.Errorf("authentication took longer than %s", c.front.limits.Auth))
	case why == refusedSlow:
		return c.front.refuse(refusedSlow, c, fmt.Errorf("a request took longer than %s to arrive", c.front.limits.Frame))
	default:
		c.front.metrics.refused.WithLabelValues(string(why)).Inc()
	}
	return err
}

// noteRequest records a request before authentication. The client must wait for the
// answer before it sends the next one, so that each answer belongs to a known
// request.
func (c *conn) noteRequest(h header) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asked != nil {
		return errors.New("before authentication, a request must wait for the answer to the one before")
	}
	c.asked = &h
	return nil
}

// Write sends an answer. The broker writes each answer with a single call.
func (c *conn) Write(p []byte) (int, error) {
	answer := p
	if !c.authenticated.Load() {
		if h := c.noteResponse(p); h != nil {
			answer = h.amend(p, c.front.mechanism)
		}
	} else if c.host != nil {
		answer = c.host.advertise(p)
	}
	if err := c.awaitRelease(p); err != nil {
		return 0, err
	}
	if err := c.SetWriteDeadline(time.Now().Add(c.front.limits.Frame)); err != nil {
		return 0, err
	}
	_, err := c.Conn.Write(answer)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, c.front.refuse(refusedSlow, c, fmt.Errorf("the client did not accept an answer within %s", c.front.limits.Frame))
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// noteResponse examines an answer before authentication. The client is authenticated
// when the broker has accepted both steps of SCRAM. It returns the request, or nil.
func (c *conn) noteResponse(p []byte) *header {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.asked
	c.asked = nil
	if h == nil || kmsg.Key(h.key) != kmsg.SASLAuthenticate {
		return h
	}
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.Version = h.version
	if err := resp.ReadFrom(p[min(len(p), h.answerSize()):]); err != nil || resp.ErrorCode != 0 {
		return h
	}
	if c.steps++; c.steps == scramSteps {
		if c.host == nil {
			c.front.admit()
		}
		c.authenticated.Store(true)
		_ = c.SetReadDeadline(time.Now().Add(c.front.limits.Idle)) // ignored: a closed connection is not read again
	}
	return h
}

// Close closes the connection. If the authentication failed, the broker closes
// it without an answer, so Close sends an error with an explanation first.
func (c *conn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		c.mu.Lock()
		h, failed := c.asked, c.failed
		c.mu.Unlock()
		serving := !c.front.ended() && c.front.failure() == nil
		if h != nil && !failed && kmsg.Key(h.key) == kmsg.SASLAuthenticate && serving {
			c.deny(*h)
		}
		if c.host == nil {
			c.front.release(!c.authenticated.Load())
		} else {
			c.host.listener.remove(c.host)
		}
		err = c.Conn.Close()
	})
	return err
}

// deny tells the client that the secret is wrong.
func (c *conn) deny(h header) {
	if c.host != nil {
		_ = c.denyWith(h, "wrong password or SASL mechanism for host "+c.host.Name)
		return
	}
	c.failLogin(h, c.front.login)
	_ = c.front.refuse(refusedSecret, c, errors.New("the user, the secret or the mechanism is wrong"))
}

// denyWith gives the client and the log the same reason, and returns it.
func (c *conn) denyWith(h header, reason string) error {
	c.failLogin(h, reason)
	return c.front.refuse(refusedSecret, c, errors.New(reason))
}

func (c *conn) failLogin(h header, message string) {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.Version, resp.ErrorCode, resp.ErrorMessage = h.version, kerr.SaslAuthenticationFailed.Code, &message
	_ = c.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = c.Conn.Write(h.answer(resp)) // ignored: the connection is closed next
}
