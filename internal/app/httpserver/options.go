package httpserver

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"

	"github.com/belfry-cron/belfry/internal/server/basepath"
)

// Options are the settings of the address of the web interface and the API.
type Options struct {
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
}

// Check returns an error if the flags contradict each other, or if passwords from other hosts would be sent in the
// clear. It must succeed before the options are used.
func (o *Options) Check() error {
	host, _, err := net.SplitHostPort(o.Addr)
	if err != nil {
		return fmt.Errorf("--http: %w. Use HOST:PORT, such as 127.0.0.1:8080", err)
	}
	if (o.CertFile == "") != (o.KeyOfCert == "") {
		return errors.New("--http-cert and --http-key must be used together")
	}
	if o.PublicURL != "" {
		u, err := url.Parse(o.PublicURL)
		if err != nil || u.Host == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
			return fmt.Errorf("--public-url must be a URL such as https://belfry.example.org, not %q", o.PublicURL)
		}
		if _, ok := basepath.Of(u); !ok {
			return fmt.Errorf("--public-url %q: the path may only contain letters, digits and / . _ ~ -, as in /tools/cron", o.PublicURL)
		}
	}
	addr, err := netip.ParseAddr(host)
	isLoopback := err == nil && addr.IsLoopback()
	local := host == "localhost" || isLoopback
	if !local && o.CertFile == "" && len(o.Proxies) == 0 && !o.Plain {
		return fmt.Errorf("--http %s would accept unencrypted connections from other hosts. Set --http-cert and --http-key, "+
			"or --proxy if a reverse proxy handles TLS. To allow plain HTTP anyway, add --http-plain", o.Addr)
	}
	return nil
}
