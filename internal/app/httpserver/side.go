package httpserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
)

// maxSideConnections limits the connections to a side address, so that they cannot use up the file descriptors.
const maxSideConnections = 32

// sideAddress is an address that serves without a login: that of the metrics, or that of the profiles.
type sideAddress struct {
	name, flag, addr string
	server           *http.Server
	// stop ends the server, and onListen is called when the address has been bound.
	stop     func(context.Context) error
	onListen func(net.Addr)

	// failed gets the error with which the server has ended. It is nil while the address is not bound.
	failed chan error
}

// MetricsPart returns the optional part that serves h, with the metrics and the health checks, on --metrics-addr.
// process is the name of the process.
func MetricsPart(addr, process string, h http.Handler, log *slog.Logger) lifecycle.Part {
	server := &http.Server{
		Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
	}
	a := &sideAddress{
		name: lifecycle.PartMetrics, flag: "--metrics-addr", addr: addr, server: server, stop: server.Shutdown,
		onListen: func(bound net.Addr) { log.Info("serving metrics", "addr", bound.String()) },
	}
	return a.part(process)
}

// ProfilesPart returns the optional part that serves Go's profiles on --pprof-addr. They do not share the address of the
// metrics, which a whole network may reach: a profile needs no login, and slows the process down.
// The command line is left out, because flags may contain secrets.
func ProfilesPart(addr, process string, log *slog.Logger) lifecycle.Part {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10}
	a := &sideAddress{
		name: lifecycle.PartProfiles, flag: "--pprof-addr", addr: addr, server: server,
		// Shutdown would wait for open requests, and a CPU profile can take an hour.
		stop:     func(context.Context) error { return server.Close() },
		onListen: func(bound net.Addr) { log.Info("serving profiles", "url", "http://"+bound.String()+"/debug/pprof/") },
	}
	return a.part(process)
}

// part returns the optional part that keeps the address served. Its Setting includes the name of the process, because
// workers share a state folder. Otherwise a second worker that was given the port of the first would find that the
// setting has worked before, and would not be refused.
func (a *sideAddress) part(process string) lifecycle.Part {
	return lifecycle.Part{
		Name: a.name, Setting: []string{a.addr, process},
		Try: func(ctx context.Context, own *lifecycle.Group) lifecycle.Result {
			if a.failed == nil {
				return lifecycle.Result{Err: a.start(ctx, own)}
			}
			return lifecycle.Result{Err: a.check()}
		},
	}
}

// start binds the address, and serves it in the background until own stops.
func (a *sideAddress) start(ctx context.Context, own *lifecycle.Group) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", a.addr)
	if err != nil {
		return fmt.Errorf("serving %s: %w; choose another %s", a.name, err, a.flag)
	}
	failed := make(chan error, 1)
	a.failed = failed
	limited := limitConnections(a.server, listener, maxSideConnections)
	go func() {
		if err := a.server.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
			failed <- err
		}
	}()
	own.OnStop(a.name, a.stop)
	a.onListen(listener.Addr())
	return nil
}

// check returns the error with which the server has ended, or nil while it runs. After an error, the next try binds the
// address again.
func (a *sideAddress) check() error {
	select {
	case err := <-a.failed:
		a.failed = nil
		return err
	default:
		return nil
	}
}
