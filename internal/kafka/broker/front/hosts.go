package front

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxHostConns limits the connections of one host. A worker needs about 20. They are counted
	// apart from the others, so that hosts cannot lock the scheduler out.
	maxHostConns = 128
	// maxHandshakes limits the TLS handshakes under way, and maxHandshakesFrom those from one address.
	maxHandshakes, maxHandshakesFrom = 1024, 256
)

// Host is a client that the listener for hosts lets in. The caller creates its user and its ACLs.
type Host struct {
	Name string
	// User is the only one as which it can log in.
	User string
	// Addresses are those by which it reaches the listener, at least one.
	Addresses []string
	// Groups are the consumer groups that its ACLs allow, and Transactions is the prefix of the transactional IDs.
	Groups       []string
	Transactions string
	// Refusal, if set, is the answer to its logins.
	Refusal string
}

// HostsOptions are the options of ListenForHosts.
type HostsOptions struct {
	Listen      string
	Certificate tls.Certificate
	// Identify returns the key in Set's map for a client's certificate.
	Identify func(*x509.Certificate) string
}

// HostListener lets hosts reach the broker through mutual TLS. The broker gets a connection only
// after its client has proved that it has the key of a known host.
type HostListener struct {
	o            HostsOptions
	front        *Front
	listener     net.Listener
	decompressor kgo.Decompressor

	mu         sync.Mutex
	hosts      map[string]Host
	conns      map[string][]*hostConn // by the keys of hosts
	handshakes []netip.Addr
}

// ListenForHosts opens the listener. Clients wait until Serve is called. The broker must have Options.HostUsers.
func (f *Front) ListenForHosts(ctx context.Context, o HostsOptions) (*HostListener, error) {
	if f.hostUsers == "" {
		return nil, errors.New("the broker does not enforce ACLs")
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", o.Listen)
	if err != nil {
		return nil, err
	}
	return &HostListener{o: o, front: f, listener: l, decompressor: kgo.DefaultDecompressor(), conns: map[string][]*hostConn{}}, nil
}

// Addr returns the address that it listens on.
func (l *HostListener) Addr() netip.AddrPort { return addrPort(l.listener.Addr()) }

func addrPort(addr net.Addr) netip.AddrPort {
	at := addr.(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

// Close stops listening. The broker closes the connections.
func (l *HostListener) Close() error { return l.listener.Close() }

// Set replaces the hosts, and ends the connections of those that are missing or refused.
func (l *HostListener) Set(hosts map[string]Host) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hosts = hosts
	for key, conns := range l.conns {
		for _, c := range conns {
			if h, ok := hosts[key]; !ok || h.Refusal != c.Refusal {
				_ = c.tcp.Close() // the broker notices it, and closes the rest
			}
		}
	}
}

// Serve accepts connections until the listener is closed.
func (l *HostListener) Serve(ctx context.Context) {
	f := l.front
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{l.o.Certificate}, SessionTicketsDisabled: true,
		ClientAuth: tls.RequireAnyClientCert, VerifyConnection: l.verify,
	}
	f.run(l.listener, func(c net.Conn) {
		from := addrPort(c.RemoteAddr()).Addr()
		if !l.beginHandshake(from) {
			_ = f.refuse(refusedStrangers, c, errors.New("too many TLS handshakes are under way"))
			_ = c.Close()
			return
		}
		go func() {
			defer l.endHandshake(from)
			l.enter(ctx, tls.Server(c, config))
		}()
	})
}

func (l *HostListener) beginHandshake(from netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	same := 0
	for _, other := range l.handshakes {
		if other == from {
			same++
		}
	}
	if len(l.handshakes) >= maxHandshakes || same >= maxHandshakesFrom {
		return false
	}
	l.handshakes = append(l.handshakes, from)
	return true
}

func (l *HostListener) endHandshake(from netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.handshakes, from)
	l.handshakes = slices.Delete(l.handshakes, i, i+1)
}

var errUnknownHost = errors.New("the certificate does not belong to a registered host")

func (l *HostListener) verify(s tls.ConnectionState) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.hosts[l.o.Identify(s.PeerCertificates[0])]; !ok {
		return errUnknownHost
	}
	return nil
}

// enter passes a connection to the broker if its handshake succeeds.
func (l *HostListener) enter(ctx context.Context, c *tls.Conn) {
	f := l.front
	if err := errors.Join(c.SetDeadline(time.Now().Add(f.limits.Auth)), c.HandshakeContext(ctx)); err != nil {
		if !errors.Is(err, io.EOF) { // a check whether the port is open
			_ = f.refuse(refusedSecret, c, fmt.Errorf("TLS handshake: %w", err))
		}
		if errors.Is(err, errUnknownHost) {
			// Closing with unread bytes would reset the connection, and the client would miss the alert.
			_, _ = io.CopyN(io.Discard, c.NetConn(), maxWindow)
		}
		_ = c.Close()
		return
	}
	h, err := l.add(c)
	if err != nil {
		_ = f.refuse(refusedFull, c, err)
		_ = c.Close()
		return
	}
	guarded, err := newConn(c, f)
	if guarded.host = h; err != nil || !f.handOver(guarded) {
		_ = guarded.Close()
	}
}

// add counts a connection for its host, which may have been removed during the handshake.
func (l *HostListener) add(c *tls.Conn) (*hostConn, error) {
	state := c.ConnectionState()
	key := l.o.Identify(state.PeerCertificates[0])
	l.mu.Lock()
	defer l.mu.Unlock()
	h, ok := l.hosts[key]
	switch {
	case !ok:
		return nil, errUnknownHost
	case len(l.conns[key]) >= maxHostConns:
		return nil, fmt.Errorf("host %s has reached its limit of %d connections", h.Name, maxHostConns)
	}
	added := &hostConn{Host: h, listener: l, key: key, tcp: c.NetConn()}
	added.brokerHost, added.brokerPort = dialled(h.Addresses, state.ServerName, addrPort(c.LocalAddr()).Addr().String())
	l.conns[key] = append(l.conns[key], added)
	l.front.ofHosts.Add(1)
	return added, nil
}

func (l *HostListener) remove(c *hostConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns[c.key] = slices.DeleteFunc(l.conns[c.key], func(other *hostConn) bool { return other == c }); len(l.conns[c.key]) == 0 {
		delete(l.conns, c.key)
	}
	l.front.ofHosts.Add(-1)
}

// dialled returns which of its addresses a host has used. TLS tells a name, but no IP address. If
// that is not the local one either, a router has translated it.
func dialled(addresses []string, serverName, local string) (host string, port int32) {
	best := -1
	for _, address := range addresses {
		name, digits, _ := net.SplitHostPort(address)
		rank := 0
		switch {
		case strings.EqualFold(strings.TrimSuffix(name, "."), serverName):
			rank = 3
		case name == local:
			rank = 2
		case net.ParseIP(name) != nil:
			rank = 1
		}
		if rank > best {
			number, _ := strconv.ParseInt(digits, 10, 32)
			best, host, port = rank, name, int32(number)
		}
	}
	return host, port
}
