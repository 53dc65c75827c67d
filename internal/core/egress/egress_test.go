package egress_test

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/egress"
)

func check(r egress.Rule, host, ip string) error { return r.Check(host, net.JoinHostPort(ip, "80")) }

func TestClasses(t *testing.T) {
	for class, addresses := range map[egress.Class][]string{
		egress.Public:   {"203.0.113.7", "2001:db8::1"},
		egress.Private:  {"10.0.0.1", "172.16.0.1", "192.168.1.1", "fd00::1", "100.64.0.1", "64:ff9b::cb00:7107"},
		egress.Loopback: {"127.0.0.1", "127.9.9.9", "::1", "0.0.0.0", "::", "::ffff:127.0.0.1", "64:ff9b::7f00:1", "2002:7f00:1::"},
		egress.LinkLocal: {
			"169.254.169.254", "::ffff:169.254.169.254", "64:ff9b::a9fe:a9fe", "fe80::1", "fe80::1%eth0", "fd00:ec2::254", "100.100.100.200",
		},
		egress.Multicast: {"224.0.0.1", "255.255.255.255", "ff02::1"},
	} {
		for _, ip := range addresses {
			var refused *egress.RefusedError
			require.ErrorAs(t, check(egress.Rule{}, "", ip), &refused, ip)
			require.Equal(t, class, refused.Class, ip)
			require.NoError(t, check(egress.Rule{Open: []egress.Class{class}}, "", ip), ip)
		}
	}
}

func TestRuleAllowsListed(t *testing.T) {
	for _, c := range []struct {
		entry, host, ip string
		lax, strict     bool
	}{
		{"10.1.0.0/16", "a", "10.1.2.3", true, true},
		{"10.1.0.0/16", "a", "10.2.0.1", false, false},
		{"Billing.internal", "billing.Internal.", "10.2.0.1", true, true},
		{"billing.internal", "other.internal", "10.2.0.1", false, false},
		{"billing.internal", "billing.internal", "169.254.169.254", true, false},
		{"billing.internal", "billing.internal", "127.0.0.1", true, false},
		{"localhost", "localhost", "::1", true, true},
		{"localhost", "localhost", "169.254.169.254", true, false},
		{"0.0.0.0/0", "a", "203.0.113.7", true, true},
		{"0.0.0.0/0", "a", "127.0.0.1", true, false},
		{"0.0.0.0/0", "a", "169.254.169.254", true, false},
		{"169.0.0.0/8", "a", "169.254.169.254", true, false},
		{"fd00::/8", "a", "fd00:ec2::254", true, false},
		{"127.0.0.0/8", "a", "127.0.0.1", true, true},
		{"169.254.169.254", "a", "169.254.169.254", true, true},
		{"fe80::/10", "a", "fe80::1%eth0", true, true},
	} {
		list, err := egress.ParseList([]string{c.entry})
		require.NoError(t, err)
		require.Equal(t, c.lax, check(egress.Rule{Allowed: list}, c.host, c.ip) == nil, c)
		require.Equal(t, c.strict, check(egress.Rule{Allowed: list, Strict: true}, c.host, c.ip) == nil, c)
	}
}

func TestParseListRefuses(t *testing.T) {
	for _, entry := range []string{"", "*.internal", "https://billing.internal", "billing.internal:443", "10.0.0.0/33"} {
		_, err := egress.ParseList([]string{"10.0.0.1", entry})
		require.ErrorContains(t, err, "entry 2 is not an address", entry)
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 11, 6, 8, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"120":                            2 * time.Minute,
		"7200":                           time.Hour,
		"999999999999999999":             time.Hour,
		"Fri, 06 Nov 2026 08:01:00 GMT":  time.Minute,
		"Friday, 06-Nov-26 08:01:00 GMT": time.Minute,
		"Fri Nov  6 08:01:00 2026":       time.Minute,
		"Fri, 06 Nov 2026 07:00:00 GMT":  0,
		"Fri, 31 Dec 9999 00:00:00 GMT":  time.Hour,
		"":                               0,
		"-1":                             0,
		"soon":                           0,
	} {
		require.Equal(t, want, egress.RetryAfter(value, "", now, time.Hour), value)
	}
	require.Equal(t, time.Minute, egress.RetryAfter("Fri, 06 Nov 2026 07:01:00 GMT", "Fri, 06 Nov 2026 07:00:00 GMT", now, time.Hour),
		"the service's clock is an hour behind")
}
