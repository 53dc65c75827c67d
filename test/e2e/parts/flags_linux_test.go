package parts

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// coreFlags name what a process cannot do without, or what it only passes on or compares with.
func coreFlags() []string {
	return []string{
		"brokers", "join", "listen", "tls-ca", "tls-cert", "tls-key", "sasl-password-file",
		"oauth-token-url", "oauth-client-secret-file", "oauth-ca", "oauth-token-file",
		"dir", "data", "session-key", "config", "zones", "policy", "trusted-keys",
		// Nothing is opened for these.
		"proxy", "public-url", "hosts-advertise", "call-no-proxy",
	}
}

// optionalFlag says how TestJobsGoOn tells that the part behind a flag is down.
type optionalFlag struct {
	// part is its label in belfry_part_down, and named is in the output of status and doctor.
	part, named string
	// onlyAtStart says that a running process does not notice: it has the port, or has read the file.
	onlyAtStart bool
}

func optionalFlags() map[string]optionalFlag {
	return map[string]optionalFlag{
		"jobs":             {part: "job_files", named: "job files in"},
		"notices":          {part: "notices", named: "notices.yaml"},
		"hooks":            {part: "hooks", named: "hooks.yaml"},
		"http-cert":        {part: "certificate", named: "the TLS certificate is down"},
		"http-key":         {part: "certificate", named: "the TLS certificate is down"},
		"oidc-issuer":      {part: "login", named: "single sign-on is down"},
		"oidc-secret-file": {part: "login", named: "--oidc-secret-file|oidc-secret", onlyAtStart: true},
		"call-ca":          {part: "call_ca", named: "--call-ca is down"},
		"secrets-dir":      {part: "secrets", named: "secrets is down"},
		"secrets-helper":   {part: "secrets", named: "secrets is down"},
		"container-socket": {part: "container", named: "executor container"},
		"kubeconfig":       {part: "kubernetes", named: "executor kubernetes"},
		"http":             {part: "web", named: "the web address is down", onlyAtStart: true},
		"hosts-listen":     {part: "hosts", named: "the address for hosts is down", onlyAtStart: true},
		"pprof-addr":       {part: "profiles", named: "the address for profiles is down", onlyAtStart: true},
		"metrics-addr":     {part: "metrics", named: "the metrics address is down", onlyAtStart: true},
	}
}

// otherOptionalFlags are optional too. TestJobsGoOn cannot make the virtual machines work first, so
// TestVirtualMachinesThatHang tries those. Only the runs that use the proxy connect to it.
func otherOptionalFlags() []string {
	return []string{"microvm-kernel", "microvm-jailer", "image-dir", "call-proxy"}
}

// TestEveryPlaceIsClassed fails for a new flag that names a file, a folder, a port or an address. Open an
// optional one through package lifecycle's Parts, and add it to optionalFlags and to the world.
func TestEveryPlaceIsClassed(t *testing.T) {
	s := &site.Site{Bin: binary(t)}
	namesPlace := regexp.MustCompile(`(?m)^ +(?:-\w, )?--([\w-]+)=(?:\S*(?:FILE|DIR|HOST|PORT|URL|ADDRESS|ARG)|"[^"]*[:/])`)
	found := map[string]bool{}
	for _, role := range []string{"up", "scheduler", "worker", "server"} {
		help, err := s.Run(t.Context(), role, "--help-all")
		require.NoError(t, err)
		for _, match := range namesPlace.FindAllStringSubmatch(help, -1) {
			found[strings.TrimSpace(match[1])] = true
		}
	}
	classed := slices.Concat(coreFlags(), otherOptionalFlags(), slices.Collect(maps.Keys(optionalFlags())))
	require.ElementsMatch(t, classed, slices.Collect(maps.Keys(found)))
}
