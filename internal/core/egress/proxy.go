package egress

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
)

// ProxiedLookupTimeout bounds the look-up before CheckProxied. Behind a proxy, the DNS may not answer at all.
const ProxiedLookupTimeout = 3 * time.Second

// Proxy is an HTTP proxy with its exceptions. The zero value is no proxy.
type Proxy struct {
	url    *url.URL
	direct List
}

// ParseProxy reads the address of a proxy, which may be empty, and exceptions as curl has them in
// NO_PROXY. Errors quote nothing, because the address may hold a password.
func ParseProxy(address string, exceptions []string) (Proxy, error) {
	if address == "" {
		return Proxy{}, nil
	}
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || !isProxyURL(u) {
		return Proxy{}, errors.New("the proxy must be a URL such as http://proxy.internal:3128; percent-encode special characters in a password")
	}
	p := Proxy{url: u}
	for i, entry := range strings.Fields(strings.ReplaceAll(strings.Join(exceptions, " "), ",", " ")) {
		if entry == "*" {
			return Proxy{}, nil
		}
		domain := strings.TrimPrefix(strings.TrimPrefix(entry, "*."), ".")
		if err := p.direct.add(strings.Trim(domain, "[]")); err != nil {
			return Proxy{}, fmt.Errorf("exception %d %w, without a port", i+1, err)
		}
	}
	return p, nil
}

func isProxyURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	rest := strings.TrimPrefix(u.Path, "/") + u.RawQuery + u.Fragment
	return isHTTP && u.Hostname() != "" && rest == ""
}

// For returns the proxy for the host of a URL, or nil if the connection is direct. A name among the
// exceptions includes its subdomains, and a network matches only hosts that are written as addresses.
func (p Proxy) For(host string) *url.URL {
	at, _ := netip.ParseAddr(host) // no network contains the zero address
	inNetwork := slices.ContainsFunc(p.direct.Networks, func(network netip.Prefix) bool { return network.Contains(at.Unmap()) })
	inDomain := slices.ContainsFunc(p.direct.Hosts, func(domain string) bool { return strings.HasSuffix("."+canonical(host), "."+domain) })
	if inNetwork || inDomain {
		return nil
	}
	return p.url
}

// Secrets returns the forms of the proxy's login that must be masked, because the error page of a
// proxy may quote the request with its Proxy-Authorization header.
func (p Proxy) Secrets() []string {
	if p.url == nil || p.url.User == nil {
		return nil
	}
	user := p.url.User.Username()
	password, _ := p.url.User.Password()
	header := base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
	if password == "" { // the user name is then a key
		return []string{header, user}
	}
	return []string{header, password}
}

// CheckProxied is Check for a host to which a proxy connects. resolved are the addresses that this
// machine finds for it. The proxy may choose any of them, so all must be allowed. A name without
// addresses counts as public.
func (r Rule) CheckProxied(host string, resolved []netip.Addr) error {
	name := canonical(host)
	lastLabel := name[strings.LastIndexByte(name, '.')+1:]
	if len(resolved) == 0 && lastLabel == "localhost" {
		resolved = []netip.Addr{netip.MustParseAddr("127.0.0.1")}
	}
	for _, at := range resolved {
		if err := r.Check(host, netip.AddrPortFrom(at, 0).String()); err != nil {
			return err
		}
	}
	switch {
	case len(resolved) > 0, slices.Contains(r.Allowed.Hosts, name):
		return nil
	case strings.IndexAny(lastLabel, "0123456789") == 0: // a proxy may read 2130706433 as 127.0.0.1
		return errors.New("the host is neither a name nor an address in its usual form")
	case slices.Contains(r.Open, Public):
		return nil
	}
	return fmt.Errorf("%s cannot be resolved on this machine, so it must be allowed by its name", host)
}

// ProxyRefusal returns the error for a status with which a proxy has refused to connect.
func ProxyRefusal(status int) error {
	const unauthorized, proxyAuthRequired = 401, 407
	if status == unauthorized || status == proxyAuthRequired {
		return fmt.Errorf("the proxy answered with HTTP %d; check the user and the password in its URL", status)
	}
	return fmt.Errorf("the proxy answered with HTTP %d; it forbids this host or port, or cannot reach it", status)
}
