package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/server/basepath"
)

// maxHeader limits the header of a request, in bytes.
const maxHeader = 64 << 10

// HTTPOptions are the HTTP settings of a server.
type HTTPOptions struct {
	// Addr is the address to listen on. With AnyPort, another port is used if
	// that one is taken.
	Addr    string
	AnyPort bool
	// CertFile and KeyOfCert (PEM) turn TLS on.
	CertFile, KeyOfCert string
	// Proxies are the addresses of reverse proxies that handle TLS.
	Proxies []netip.Prefix
	// PublicURL is the URL by which people reach the server, such as
	// https://belfry.example.org or https://example.org/cron. Hosts are further
	// names of the server.
	PublicURL string
	Hosts     []string
	// Plain allows connections from other hosts without TLS.
	Plain bool
	// Rate is how many requests a principal may send a second, or 0 for the default.
	Rate int
	// Hooks is the file that defines incoming webhooks, or "".
	Hooks string
	// Listen replaces the network in tests.
	Listen func(network, address string) (net.Listener, error)

	// certificate is nil without TLS.
	certificate *renewed[tls.Certificate]
	// connections limits the simultaneous connections; 0 means maxConnections.
	connections int
	// bound is the address on which the server listens, or will listen once that is free.
	bound string
}

// Check returns an error if options contradict each other, or if passwords
// would be sent in the clear.
func (o *HTTPOptions) Check() error {
	host, _, err := net.SplitHostPort(o.Addr)
	if err != nil {
		return fmt.Errorf("--http: %w. Use HOST:PORT, such as 127.0.0.1:8080", err)
	}
	if (o.CertFile == "") != (o.KeyOfCert == "") {
		return errors.New("--http-cert and --http-key must be used together")
	}
	if o.PublicURL != "" {
		u, err := url.Parse(o.PublicURL)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return fmt.Errorf("--public-url must be a URL such as https://belfry.example.org, not %q", o.PublicURL)
		}
		if _, ok := basepath.Of(u); !ok {
			return fmt.Errorf("--public-url %q: the path may only contain letters, digits and / . _ ~ -, as in /tools/cron", o.PublicURL)
		}
	}
	addr, err := netip.ParseAddr(host)
	local := host == "localhost" || err == nil && addr.IsLoopback()
	if !local && o.CertFile == "" && len(o.Proxies) == 0 && !o.Plain {
		return fmt.Errorf("--http %s would accept unencrypted connections from other hosts. Set --http-cert and --http-key, "+
			"or --proxy if a reverse proxy handles TLS. To allow plain HTTP anyway, add --http-plain", o.Addr)
	}
	return nil
}

// basePath returns the path of PublicURL, which Check has accepted, or "".
func (o *HTTPOptions) basePath() string {
	u, err := url.Parse(o.PublicURL)
	if err != nil {
		return ""
	}
	base, _ := basepath.Of(u)
	return base
}

// publicPort returns the port in the URLs that people open, which is "" for the default port.
// Servers behind one proxy have it in common, although they may listen on different ports.
func (o *HTTPOptions) publicPort(listenPort string) string {
	u, err := url.Parse(o.PublicURL)
	if err != nil || u.Host == "" {
		return listenPort
	}
	return u.Port()
}

// encrypted reports whether people connect with TLS.
func (o *HTTPOptions) encrypted() bool {
	return o.CertFile != "" || len(o.Proxies) > 0 && strings.HasPrefix(o.PublicURL, "https:")
}

// names returns the host names that requests may use.
func (o *HTTPOptions) names() []string {
	names := append([]string{}, o.Hosts...)
	if u, err := url.Parse(o.PublicURL); err == nil && u.Hostname() != "" {
		names = append(names, u.Hostname())
	}
	if host, _, err := net.SplitHostPort(o.Addr); err == nil && host != "" {
		names = append(names, host)
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host)
	}
	return names
}

// httpsEnd is about the certificate that is presented. After a renewal that went wrong, that is not the one in the file.
func (o *HTTPOptions) httpsEnd() expiry.End {
	if o.certificate == nil {
		return expiry.End{}
	}
	var chain []*x509.Certificate
	for _, der := range cmp.Or(o.certificate.current(), &tls.Certificate{}).Certificate {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return expiry.OfChain(expiry.HTTPSCertificate, "", chain)
}

// presentCertificate fails the handshake while there is no certificate. The server never falls back to plain HTTP.
func (o *HTTPOptions) presentCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	if certificate := o.certificate.current(); certificate != nil {
		return certificate, nil
	}
	return nil, errors.New("--http-cert and --http-key cannot be read")
}

// url returns the URL of the server.
func (o *HTTPOptions) url() string {
	switch {
	case o.PublicURL != "":
		return strings.TrimSuffix(o.PublicURL, "/")
	case o.CertFile != "":
		return "https://" + o.bound
	}
	return "http://" + o.bound
}

// webAddress is the optional part that listens on --http.
type webAddress struct {
	wanted HTTPOptions
	// listener gets the listener once. Requests wait until serveHTTP takes it.
	listener chan net.Listener
	got      atomic.Pointer[HTTPOptions]
	// listening, if set, is closed then.
	listening chan struct{}
}

func newWebAddress(o HTTPOptions) *webAddress {
	o.bound = o.Addr
	if strings.HasPrefix(o.Addr, ":") {
		o.bound = "[::]" + o.Addr
	}
	return &webAddress{wanted: o, listener: make(chan net.Listener, 1)}
}

// options returns the options with the address that was bound, or else with the one that is wanted.
func (a *webAddress) options() HTTPOptions { return *cmp.Or(a.got.Load(), &a.wanted) }

// listen is the try of the part.
func (a *webAddress) listen(ctx context.Context, own *roles) error {
	if a.got.Load() != nil {
		return nil
	}
	o := a.wanted
	listen := o.Listen
	if listen == nil {
		listen = func(network, address string) (net.Listener, error) {
			return new(net.ListenConfig).Listen(ctx, network, address)
		}
	}
	listener, err := listen("tcp", o.Addr)
	if o.AnyPort && errors.Is(err, syscall.EADDRINUSE) {
		host, _, _ := net.SplitHostPort(o.Addr) // cannot fail: listening succeeded with it
		listener, err = listen("tcp", net.JoinHostPort(host, "0"))
		o.PublicURL = "" // it leads to whatever has the port
	}
	if err != nil {
		return fmt.Errorf("serving the web interface and the API: %w; choose another --http", err)
	}
	own.stack.push("address", func(context.Context) error { _ = listener.Close(); return nil }) // the HTTP server closes it first
	o.bound = listener.Addr().String()
	a.got.Store(&o)
	a.listener <- listener
	if a.listening != nil {
		close(a.listening)
	}
	return nil
}

// withHostName replaces an address that stands for all interfaces, at which no other host
// would find the server, by the name of this host.
func withHostName(address string) string {
	u, err := url.Parse(address)
	if err != nil || !net.ParseIP(u.Hostname()).IsUnspecified() {
		return address
	}
	if host, err := os.Hostname(); err == nil {
		u.Host = net.JoinHostPort(host, u.Port())
	}
	return u.String()
}

// serveHTTP serves requests from when it gets a listener until the role is stopped.
func (n *process) serveHTTP(ctx context.Context, o HTTPOptions, listeners <-chan net.Listener, h http.Handler) {
	live, end := context.WithCancel(context.WithoutCancel(ctx))
	server := &http.Server{
		Handler: withBodyTimeout(h), ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: maxHeader,
		BaseContext: func(net.Listener) context.Context { return live },
		ErrorLog:    slog.NewLogLogger(httpErrors{n.Log.Handler()}, slog.LevelWarn),
	}
	// Streams do not end by themselves.
	server.RegisterOnShutdown(end)
	n.roles.start(ctx, "pages and API", func(ctx context.Context) error {
		var listener net.Listener
		select {
		case listener = <-listeners:
			listener = limitConnections(server, listener, cmp.Or(o.connections, maxConnections))
		case <-ctx.Done():
			end()
			return nil
		}
		shut := make(chan struct{})
		context.AfterFunc(ctx, func() { shutDown(server); close(shut) })
		serve := func() error { return server.Serve(listener) }
		if o.CertFile != "" {
			server.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: o.presentCertificate}
			serve = func() error { return server.ServeTLS(listener, "", "") }
		}
		if err := serve(); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		<-shut
		return nil
	})
}

// httpErrors logs the messages of net/http, which would otherwise be plain text on standard error.
type httpErrors struct{ slog.Handler }

// Handle implements slog.Handler. A load balancer's TCP health check ends each connection
// before the TLS handshake, which is no reason for a warning.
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

// bodyLimit is how long a request's body may take. It also ends requests that are
// still answered then, so it is longer than Kafka needs to replace a broker.
const bodyLimit = 2 * time.Minute

// withBodyTimeout limits the time for reading bodies. Otherwise a few thousand requests
// without their bodies could take all connections for good.
func withBodyTimeout(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyLimit)) // always supported
		}
		h.ServeHTTP(w, r)
	})
}

// shutLimit is how long requests may continue during shutdown.
const shutLimit = 5 * time.Second

func shutDown(server *http.Server) {
	limit, cancel := context.WithTimeout(context.Background(), shutLimit)
	defer cancel()
	if err := server.Shutdown(limit); err != nil {
		_ = server.Close() // cut off the remaining connections
	}
}
