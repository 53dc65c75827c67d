package app

import (
	"context"
	"net"
	"net/http"
	"net/http/pprof"
	"time"
)

// servePprof serves Go's profiles, if an address is set for them. They do not share the address of the
// metrics, which a whole network may reach: a profile needs no login, and slows the process down.
// The command line is left out, because flags may contain secrets.
func (n *process) servePprof(ctx context.Context) {
	if n.PprofAddr == "" {
		return
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10}
	// Use Close, because Shutdown waits for open requests and a CPU profile can take an hour.
	stop := func(context.Context) error { return server.Close() }
	n.parts.open(ctx, n.stack, n.sideAddress(partProfiles, "--pprof-addr", n.PprofAddr, server, stop, func(addr net.Addr) {
		n.Log.Info("serving profiles", "url", "http://"+addr.String()+"/debug/pprof/")
	}))
}
