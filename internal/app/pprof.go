package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"time"
)

// servePprof serves Go's profiles, if an address is set for them. They do not share the address of the
// metrics, which a whole network may reach: a profile needs no login, and slows the process down.
// The command line is left out, because flags may contain secrets.
func (n *process) servePprof(ctx context.Context) error {
	if n.PprofAddr == "" {
		return nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", n.PprofAddr)
	if err != nil {
		return fmt.Errorf("serving profiles: %w; choose another --pprof-addr", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10}
	go func() {
		err := server.Serve(listener)
		if !errors.Is(err, http.ErrServerClosed) {
			n.Log.Error("the server for profiles has stopped", "error", err)
		}
	}()
	// Use Close, because Shutdown waits for open requests and a CPU profile can take an hour.
	n.stack.push("profiles", func(context.Context) error { return server.Close() })
	n.Log.Info("serving profiles", "url", "http://"+listener.Addr().String()+"/debug/pprof/")
	return nil
}
