package egress

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// List contains networks and host names.
type List struct {
	Networks []netip.Prefix
	// Hosts are in lower case and have no dot at the end.
	Hosts []string
}

// ParseList reads addresses, networks in CIDR notation and host names. An error names
// the entry by its number.
func ParseList(entries []string) (List, error) {
	var l List
	for i, entry := range entries {
		if err := l.add(entry); err != nil {
			return List{}, fmt.Errorf("entry %d %w", i+1, err)
		}
	}
	return l, nil
}

func (l *List) add(entry string) error {
	if addr, err := netip.ParseAddr(entry); err == nil {
		l.Networks = append(l.Networks, netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen()))
		return nil
	}
	if p, err := netip.ParsePrefix(entry); err == nil {
		l.Networks = append(l.Networks, p.Masked())
		return nil
	}
	if entry == "" || strings.ContainsAny(entry, "/: \t*") {
		return errors.New("is not an address, a network such as 10.0.0.0/8 or a host name")
	}
	l.Hosts = append(l.Hosts, canonical(entry))
	return nil
}

func canonical(host string) string { return strings.TrimSuffix(strings.ToLower(host), ".") }

// Class says where an address leads.
type Class string

// The classes of addresses.
const (
	Public   Class = "public"
	Private  Class = "private"
	Loopback Class = "loopback"
	// LinkLocal includes the metadata services of clouds that have other addresses.
	LinkLocal Class = "link-local"
	// Multicast includes the broadcast address.
	Multicast Class = "multicast"
)

// classify returns the class of an address without a zone that is not IPv4-mapped.
func classify(at netip.Addr) Class {
	if inner, ok := translated(at); ok {
		if class := classify(inner); class != Public {
			return class
		}
		return Private // the translator may be in any network
	}
	switch {
	case at.IsLoopback(), at.IsUnspecified(): // a connection to 0.0.0.0 reaches this host
		return Loopback
	case at.IsLinkLocalUnicast(),
		at == netip.MustParseAddr("fd00:ec2::254"),   // AWS
		at == netip.MustParseAddr("fd00:ec2::23"),    // the credentials of pods in EKS
		at == netip.MustParseAddr("fd20:ce::254"),    // Google Cloud
		at == netip.MustParseAddr("100.100.100.200"): // Alibaba Cloud
		return LinkLocal
	case !at.IsGlobalUnicast():
		return Multicast
	case at.IsPrivate(), netip.MustParsePrefix("100.64.0.0/10").Contains(at): // RFC 6598
		return Private
	}
	return Public
}

// translated returns the IPv4 address within an address of NAT64 or 6to4.
func translated(at netip.Addr) (netip.Addr, bool) {
	switch b := at.As16(); {
	case netip.MustParsePrefix("64:ff9b::/96").Contains(at):
		return netip.AddrFrom4([4]byte(b[12:])), true
	case netip.MustParsePrefix("2002::/16").Contains(at):
		return netip.AddrFrom4([4]byte(b[2:6])), true
	}
	return netip.Addr{}, false
}

// Rule says which addresses may be connected to. The zero value allows none.
type Rule struct {
	// Open contains the classes that need no entry in Allowed.
	Open    []Class
	Allowed List

	// Strict says that an address that is neither public nor private needs a network
	// of its own class in Allowed. Neither 0.0.0.0/0 nor a host name, which DNS can point
	// anywhere, then allows it. The name localhost allows loopback.
	Strict bool
}

// RefusedError is the error of Check for an address that the rule does not allow.
type RefusedError struct {
	Address netip.Addr
	Class   Class
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("the %s address %s is not allowed", e.Class, e.Address)
}

// Check returns an error unless address, an IP address with a port, is allowed. host is
// the name that was resolved to it.
func (r Rule) Check(host, address string) error {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	at := parsed.Addr().Unmap().WithZone("")
	class, host := classify(at), canonical(host)
	guarded := r.Strict && class != Public && class != Private
	byHost := slices.Contains(r.Allowed.Hosts, host) && (!guarded || host == "localhost" && class == Loopback)
	byNetwork := slices.ContainsFunc(r.Allowed.Networks, func(p netip.Prefix) bool {
		wide := p.Bits() < narrowBits || classify(p.Addr()) != class
		return p.Contains(at) && (!guarded || !wide)
	})
	if byHost || byNetwork || slices.Contains(r.Open, class) {
		return nil
	}
	return &RefusedError{Address: at, Class: class}
}

// narrowBits is the length of 127.0.0.0/8, the widest network that names its addresses.
const narrowBits = 8
