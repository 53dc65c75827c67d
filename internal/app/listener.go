package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
)

// sideAddress returns the part for an address that serves handler without a login: that of the metrics or of
// the profiles. onListen is called with the address once it is bound. stop ends the server.
func (n *process) sideAddress(name, flag, addr string, server *http.Server, stop func(context.Context) error, onListen func(net.Addr)) part {
	var ended chan error // nil until it listens
	// The name counts, because workers share a state folder, and a second one must not get away with the port of the first.
	return part{partKind: kindOf(name), setting: []string{addr, n.Name}, try: func(ctx context.Context, own *roles) error {
		if ended != nil {
			select {
			case err := <-ended:
				ended = nil
				return err
			default:
				return nil
			}
		}
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
		if err != nil {
			return fmt.Errorf("serving %s: %w; choose another %s", name, err, flag)
		}
		result := make(chan error, 1)
		ended = result
		limited := limitConnections(server, listener, maxSideConnections)
		go func() {
			if err := server.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
				result <- err
			}
		}()
		own.stack.push(name, stop)
		onListen(listener.Addr())
		return nil
	}}
}

// maxSideConnections limits the connections to such an address, so that they cannot use up the file descriptors.
const maxSideConnections = 32
