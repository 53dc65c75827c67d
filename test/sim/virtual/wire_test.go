//go:build synctests

package virtual

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstPort is the port of broker 0. The others follow.
const firstPort = 9092

// clientConn is a client's end of a connection to the relay. Like a socket, it accepts requests while
// earlier ones wait for their answers. The client writes one whole request at a time.
type clientConn struct {
	net.Conn // carries the answers

	requests chan []byte
	closed   context.Context
	close    context.CancelFunc
}

func (c *clientConn) Write(frame []byte) (int, error) {
	select {
	case c.requests <- slices.Clone(frame):
		return len(frame), nil
	case <-c.closed.Done():
		return 0, net.ErrClosed
	}
}

func (c *clientConn) Close() error {
	c.close()
	return c.Conn.Close()
}

// decodeRequest returns the request in a frame, and its correlation ID.
func decodeRequest(frame []byte) (req kmsg.Request, id int32, err error) {
	r := kbin.Reader{Src: frame[4:]}
	req = kmsg.RequestForKey(r.Int16())
	req.SetVersion(r.Int16())
	id = r.Int32()
	r.NullableString() // the client's ID
	if req.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	return req, id, req.ReadFrom(r.Src)
}

// headerSize returns the bytes between the size of an answer and its body.
func headerSize(resp kmsg.Response) int {
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		return 5
	}
	return 4
}

// encodeResponse returns the frame of an answer.
func encodeResponse(resp kmsg.Response, id int32) []byte {
	frame := resp.AppendTo(make([]byte, 4+headerSize(resp), 256))
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	binary.BigEndian.PutUint32(frame[4:], uint32(id))
	return frame
}

// upstream contains the relay's connections to the brokers on behalf of one client's connection.
type upstream struct {
	network dialFunc

	mu    sync.Mutex
	conns map[int32]net.Conn // nil once it is closed
}

func newUpstream(network dialFunc) *upstream {
	return &upstream{network: network, conns: map[int32]net.Conn{}}
}

func (u *upstream) conn(broker int32) (net.Conn, error) {
	u.mu.Lock()
	c := u.conns[broker]
	u.mu.Unlock()
	if c != nil {
		return c, nil
	}
	c, err := u.network(context.Background(), "tcp", fmt.Sprint("localhost:", firstPort+broker))
	if err != nil {
		return nil, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.conns == nil {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	u.conns[broker] = c
	return c, nil
}

func (u *upstream) close() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.conns {
		_ = c.Close()
	}
	u.conns = nil
}

// ask sends a request to a broker and returns its answer.
func (u *upstream) ask(broker int32, req kmsg.Request) (kmsg.Response, error) {
	c, err := u.conn(broker)
	if err != nil {
		return nil, err
	}
	if _, err := c.Write(new(kmsg.RequestFormatter).AppendRequest(make([]byte, 0, 256), req, 0)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	body := frame[headerSize(resp):]
	if req.Key() == kmsg.ApiVersions.Int16() && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		resp.SetVersion(0) // the only version that every client can read
	}
	return resp, resp.ReadFrom(body)
}
