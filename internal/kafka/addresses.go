package kafka

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// lookUpPatience is how long a connection waits for the name server if an earlier answer is
	// known. lookUpLimit bounds the look-up, which goes on for later connections.
	lookUpPatience, lookUpLimit = 200 * time.Millisecond, 30 * time.Second
	// maxNames bounds the names that are remembered. Beyond it all are forgotten.
	maxNames = 1000
)

// Addresses remembers the latest answers of the name server, for the time in which it is slow or
// fails (RFC 8767). Without them no scheduler could take over a shard then, because that needs
// new connections.
type Addresses struct {
	ask func(ctx context.Context, host string) ([]string, error)

	mu    sync.Mutex
	known map[string][]string
}

// NewAddresses returns Addresses that ask the resolver of the host.
func NewAddresses() *Addresses {
	return &Addresses{ask: net.DefaultResolver.LookupHost, known: map[string][]string{}}
}

// lookUp returns the addresses of host.
func (a *Addresses) lookUp(ctx context.Context, host string) ([]string, error) {
	a.mu.Lock()
	last := a.known[host]
	a.mu.Unlock()
	if last == nil {
		return a.refresh(ctx, host)
	}
	var fresh []string
	answered := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookUpLimit)
		defer cancel()
		var err error
		fresh, err = a.refresh(ctx, host)
		answered <- err
	}()
	select {
	case err := <-answered:
		if err == nil || unknownName(err) {
			return fresh, err
		}
	case <-time.After(lookUpPatience):
	}
	return last, nil
}

// refresh asks the name server. It forgets a name that is gone, because its address may belong to
// another host by now.
func (a *Addresses) refresh(ctx context.Context, host string) ([]string, error) {
	found, err := a.ask(ctx, host)
	if err != nil && !unknownName(err) {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.known) >= maxNames {
		clear(a.known)
	}
	a.known[host] = found
	return found, err
}

func unknownName(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}
