package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
)

const (
	// maxHeader limits the header of a request, in bytes.
	maxHeader = 64 << 10
	// bodyLimit is how long a request's body may take. It also ends requests that are
	// still answered then, so it is longer than Kafka needs to replace a broker.
	bodyLimit = 2 * time.Minute
	// shutDownLimit is how long requests may continue during shutdown.
	shutDownLimit = 5 * time.Second
)

// Address is the address of the web interface and the API (--http). It is bound by an optional part, which keeps trying
// while another program has the port.
type Address struct {
	options Options
	// certificate is nil without TLS.
	certificate *Certificate
	// endpoint is that of the options at first, and that of the listener once there is one.
	endpoint atomic.Pointer[Endpoint]
	// listening is closed when listener has been set. Connections wait until Serve accepts them.
	listening chan struct{}
	listener  net.Listener
}

// NewAddress returns an address that is not bound yet. certificate is nil for plain HTTP.
func NewAddress(o Options, certificate *Certificate) *Address {
	wanted := o.Addr
	if strings.HasPrefix(wanted, ":") {
		wanted = "[::]" + wanted
	}
	a := &Address{options: o, certificate: certificate, listening: make(chan struct{})}
	a.endpoint.Store(&Endpoint{options: o, bound: wanted})
	return a
}

// Part returns the optional part that binds the address, and is down while it cannot.
func (a *Address) Part() lifecycle.Part {
	return lifecycle.Part{
		Name: lifecycle.PartWeb, Setting: []string{a.options.Addr},
		Try: func(ctx context.Context, own *lifecycle.Group) lifecycle.Result {
			return lifecycle.Result{Err: a.bind(ctx, own)}
		},
	}
}

// Endpoint returns where the server can be reached. While the address is not bound, that is where it will be.
func (a *Address) Endpoint() Endpoint { return *a.endpoint.Load() }

// Listening returns a channel that is closed once the address is bound. Until then, its URL may lead to another program.
func (a *Address) Listening() <-chan struct{} { return a.listening }

// bind opens the listener, unless an earlier try has. If the port is taken and the options allow any other, it lets the
// kernel choose one.
func (a *Address) bind(ctx context.Context, own *lifecycle.Group) error {
	if a.listener != nil {
		return nil
	}
	endpoint := Endpoint{options: a.options}
	listener, err := a.listen(ctx, a.options.Addr)
	if a.options.AnyPort && errors.Is(err, syscall.EADDRINUSE) {
		host, _, _ := net.SplitHostPort(a.options.Addr) // cannot fail: only the port was refused
		listener, err = a.listen(ctx, net.JoinHostPort(host, "0"))
		endpoint.options.PublicURL = "" // it leads to whatever has the port
	}
	if err != nil {
		return fmt.Errorf("serving the web interface and the API: %w; choose another --http", err)
	}
	own.OnStop("address", func(context.Context) error {
		_ = listener.Close() // the HTTP server has usually closed it
		return nil
	})
	endpoint.bound = listener.Addr().String()
	a.endpoint.Store(&endpoint)
	a.listener = listener
	close(a.listening)
	return nil
}

// listen opens a TCP listener on the real network, or on the one that a test has put into the options.
func (a *Address) listen(ctx context.Context, addr string) (net.Listener, error) {
	if a.options.Listen != nil {
		return a.options.Listen("tcp", addr)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

// Serve waits until the address is bound, and then answers its requests with h, on at most maxConnections at a time.
// When ctx ends, it gives open requests a few seconds to finish, and returns nil.
func (a *Address) Serve(ctx context.Context, h http.Handler, maxConnections int, log *slog.Logger) error {
	select {
	case <-a.listening:
	case <-ctx.Done():
		return nil
	}
	requests, endRequests := context.WithCancel(context.WithoutCancel(ctx))
	server := &http.Server{
		Handler: withBodyTimeout(h), ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: maxHeader,
		BaseContext: func(net.Listener) context.Context { return requests },
		ErrorLog:    slog.NewLogLogger(httpErrors{log.Handler()}, slog.LevelWarn),
	}
	server.RegisterOnShutdown(endRequests) // streams do not end by themselves
	listener := limitConnections(server, a.listener, maxConnections)
	stopped := make(chan struct{})
	context.AfterFunc(ctx, func() {
		shutDown(server)
		close(stopped)
	})

	var err error
	if a.certificate == nil {
		err = server.Serve(listener)
	} else {
		server.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: a.certificate.present}
		err = server.ServeTLS(listener, "", "")
	}
	if !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	<-stopped
	return nil
}

// withBodyTimeout returns h with a limit on the time for reading a request's body. Otherwise a few thousand requests
// that never send their bodies could take all connections for good.
func withBodyTimeout(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyLimit)) // always supported
		}
		h.ServeHTTP(w, r)
	})
}

// shutDown stops a server. Open requests get shutDownLimit to finish, and are then cut off, so that a slow client cannot
// keep the process from exiting.
func shutDown(server *http.Server) {
	limit, cancel := context.WithTimeout(context.Background(), shutDownLimit)
	defer cancel()
	if err := server.Shutdown(limit); err != nil {
		_ = server.Close()
	}
}

// httpErrors logs the messages of net/http, which would otherwise be plain text on standard error.
type httpErrors struct{ slog.Handler }

// Handle logs a message of net/http, at debug level if it only says that a client hung up during the TLS handshake.
// A load balancer's TCP health check does that each time, which is no reason for a warning.
func (h httpErrors) Handle(ctx context.Context, r slog.Record) error {
	inHandshake := strings.HasPrefix(r.Message, "http: TLS handshake error")
	hungUp := strings.HasSuffix(r.Message, "EOF") || strings.HasSuffix(r.Message, syscall.ECONNRESET.Error())
	if inHandshake && hungUp {
		r.Level = slog.LevelDebug
	}
	if !h.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}
