package httpserver

import (
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/belfry-cron/belfry/internal/server/basepath"
)

// Endpoint says how people reach a server: by its options, and by the address that it has got.
type Endpoint struct {
	options Options
	// bound is the address on which the server listens, or will listen once that is free.
	bound string
}

// URL returns the URL of the web interface, without a slash at its end: --public-url, or else the address on which
// the server listens.
func (e Endpoint) URL() string {
	switch {
	case e.options.PublicURL != "":
		return strings.TrimSuffix(e.options.PublicURL, "/")
	case e.options.CertFile != "":
		return "https://" + e.bound
	}
	return "http://" + e.bound
}

// BasePath returns the path of --public-url, such as /cron, under which a reverse proxy shows the server. It is empty
// if the server is at the root.
func (e Endpoint) BasePath() string {
	u, err := url.Parse(e.options.PublicURL)
	if err != nil {
		return ""
	}
	base, _ := basepath.Of(u) // Options.Check has accepted it
	return base
}

// PublicPort returns the port in the URLs that people open, which is "" for the default port.
// Servers behind one proxy have it in common, although they may listen on different ports.
func (e Endpoint) PublicPort() string {
	u, err := url.Parse(e.options.PublicURL)
	if err != nil || u.Host == "" {
		_, port, _ := net.SplitHostPort(e.bound) // cannot fail
		return port
	}
	return u.Port()
}

// Encrypted reports whether people connect with TLS, to the server itself or to a proxy in front of it. Only then can
// cookies be marked Secure.
func (e Endpoint) Encrypted() bool {
	behindTLSProxy := len(e.options.Proxies) > 0 && strings.HasPrefix(e.options.PublicURL, "https:")
	return e.options.CertFile != "" || behindTLSProxy
}

// HostNames returns the names that the server accepts in the Host header of a request: those in its options, and that of
// this machine.
func (e Endpoint) HostNames() []string {
	names := append([]string{}, e.options.Hosts...)
	if u, err := url.Parse(e.options.PublicURL); err == nil && u.Hostname() != "" {
		names = append(names, u.Hostname())
	}
	if host, _, err := net.SplitHostPort(e.options.Addr); err == nil && host != "" {
		names = append(names, host)
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host)
	}
	return names
}

// WithHostName returns a URL that works as a link from another machine. If the URL's host stands for all
// interfaces, as 0.0.0.0 does, it is replaced by the name of this machine.
func WithHostName(address string) string {
	u, err := url.Parse(address)
	if err != nil || !net.ParseIP(u.Hostname()).IsUnspecified() {
		return address
	}
	if host, err := os.Hostname(); err == nil {
		u.Host = net.JoinHostPort(host, u.Port())
	}
	return u.String()
}
