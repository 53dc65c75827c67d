package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	defaultFetchWait = 500 * time.Millisecond
	// longFetchFactor makes a long poll take 4 s by default. Together with its timeout, that is less than
	// the 9 s after which Kafka replaces a frozen broker.
	longFetchFactor = 8
	// idleAfter is how long a client must send nothing but fetches before they become long.
	idleAfter = 10 * time.Second
)

func (o Options) fetchWait() time.Duration { return cmp.Or(o.FetchWait, defaultFetchWait) }

// LongFetchWait returns how long a broker may hold a fetch that nothing else waits for.
func (o Options) LongFetchWait() time.Duration { return longFetchFactor * o.fetchWait() }

// LongPollsWhenIdle returns options for one consumer outside a group. Its fetches wait for
// LongFetchWait while it sends no other requests, and for FetchWait otherwise.
//
// A long wait alone would delay records after each election. franz-go first validates the offset of a
// partition that has a new leader. By then, the fetch for that broker's other partitions has begun,
// and the partition is not read until it returns. franz-go cannot change the wait of a running client,
// so the connection shortens it in the request.
func (o Options) LongPollsWhenIdle() ([]kgo.Opt, error) {
	dial, err := o.dialer()
	if err != nil {
		return nil, err
	}
	activeAt := new(atomic.Pointer[time.Time])
	activeAt.Store(new(time.Now()))
	wrap := func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return &longPollConn{Conn: conn, shortWait: o.fetchWait(), activeAt: activeAt}, nil
	}
	return []kgo.Opt{kgo.Dialer(wrap), kgo.FetchMaxWait(o.LongFetchWait())}, nil
}

// longPollConn shortens the fetches of a client that is not idle.
type longPollConn struct {
	net.Conn
	shortWait time.Duration
	// activeAt is when any connection of the client last sent another request than a fetch.
	activeAt *atomic.Pointer[time.Time]
}

// Write sends a request. franz-go writes each with a single call, and encodes it again for a retry.
func (c *longPollConn) Write(request []byte) (int, error) {
	millis := maxWaitField(request)
	switch {
	case millis == nil:
		c.activeAt.Store(new(time.Now()))
	case time.Since(*c.activeAt.Load()) < idleAfter:
		shortened := min(binary.BigEndian.Uint32(millis), uint32(c.shortWait.Milliseconds()))
		binary.BigEndian.PutUint32(millis, shortened)
	}
	return c.Conn.Write(request)
}

// maxWaitField returns the bytes of max_wait_ms in an encoded fetch request, or nil for anything else.
func maxWaitField(request []byte) []byte {
	const lastVersionWithReplicaID = 14
	r := kbin.Reader{Src: request}
	size, key := r.Int32(), r.Int16()
	if int(size) != len(request)-4 || kmsg.Key(key) != kmsg.Fetch {
		return nil
	}
	fetch := kmsg.FetchRequest{Version: r.Int16()}
	r.Int32()          // the correlation ID
	r.NullableString() // the client ID
	if fetch.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if fetch.Version <= lastVersionWithReplicaID {
		r.Int32()
	}
	return r.Span(4)
}
