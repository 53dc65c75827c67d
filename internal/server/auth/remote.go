package auth

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// remote is the client that sent a request.
type remote struct {
	address string // of the client, without the port
}

type remoteKey struct{}

func withRemote(ctx context.Context, p remote) context.Context {
	return context.WithValue(ctx, remoteKey{}, p)
}

func remoteOf(r *http.Request) remote {
	p, _ := r.Context().Value(remoteKey{}).(remote)
	return p
}

// checkRemote returns the client of a request. It refuses requests for unknown hosts
// and from untrusted addresses.
func (g *Authenticator) checkRemote(r *http.Request) (remote, error) {
	if !g.allowsHost(r.Host) {
		return remote{}, &httpError{
			http.StatusMisdirectedRequest,
			"this server does not accept the host name " + printable(r.Host) + ". Allow it with --public-url or --host",
		}
	}
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return remote{}, &httpError{http.StatusBadRequest, "the address of the client cannot be read"}
	}
	client := peer.Addr().Unmap()
	if len(g.o.Proxies) == 0 {
		return remote{client.String()}, nil
	}
	if !g.trusts(client) {
		if !client.IsLoopback() {
			return remote{}, &httpError{http.StatusForbidden, "this server only accepts requests from its proxy"}
		}
		return remote{client.String()}, nil
	}
	return remote{g.forwarded(client, r.Header.Values("X-Forwarded-For")).String()}, nil
}

// forwarded returns the last address in the header that does not belong to a
// proxy. Everything before it may be forged.
func (g *Authenticator) forwarded(peer netip.Addr, headers []string) netip.Addr {
	hops := strings.Split(strings.Join(headers, ","), ",")
	for _, hop := range slices.Backward(hops) {
		addr, err := parseHop(strings.TrimSpace(hop))
		if err != nil {
			break
		}
		if peer = addr.Unmap(); !g.trusts(peer) {
			break
		}
	}
	return peer
}

// parseHop parses an address in X-Forwarded-For. Azure's Application Gateway and IIS add the port.
func parseHop(hop string) (netip.Addr, error) {
	if host, _, err := net.SplitHostPort(hop); err == nil {
		hop = host
	}
	return netip.ParseAddr(strings.Trim(hop, "[]"))
}

func (g *Authenticator) trusts(addr netip.Addr) bool {
	return slices.ContainsFunc(g.o.Proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// allowsHost reports whether the host name is allowed. Another website can make
// its own name point to this server, but not an IP address or localhost.
func (g *Authenticator) allowsHost(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return name == "localhost" || slices.ContainsFunc(g.o.Hosts, func(h string) bool { return strings.EqualFold(h, name) })
}

// printable shortens text from a request for use in a message.
func printable(s string) string {
	const most = 100
	if len(s) > most {
		s = s[:most] + "…"
	}
	return strings.ToValidUTF8(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return -1
		}
		return r
	}, s), "")
}
