package kafka

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"
	"time"
)

// deafFor is how long a client does not dial an address again that did not answer.
const deafFor = 250 * time.Millisecond

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// deaf remembers which addresses did not answer a client just now.
//
// A client takes the requests for a broker one after the other, and dials twice for each. Behind
// five batches of records, the request that would find their new leader waited ten seconds. So one
// dial that times out stands for those of all requests that wait.
type deaf struct {
	dial dialFunc

	mu     sync.Mutex
	failed map[string]failedDial
}

type failedDial struct {
	at  time.Time
	err error
}

func sparingDeaf(dial dialFunc) dialFunc {
	return (&deaf{dial: dial, failed: map[string]failedDial{}}).connect
}

func (d *deaf) connect(ctx context.Context, network, address string) (net.Conn, error) {
	if err := d.recent(address); err != nil {
		return nil, err
	}
	conn, err := d.dial(ctx, network, address)
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() && ctx.Err() == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.failed[address] = failedDial{time.Now(), err}
	}
	return conn, err
}

func (d *deaf) recent(address string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.failed, func(_ string, f failedDial) bool { return time.Since(f.at) >= deafFor })
	return d.failed[address].err
}
