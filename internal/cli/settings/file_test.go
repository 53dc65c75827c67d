package settings

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseConfig(t *testing.T) {
	known := []string{"brokers", "slots", "tls", "wait"}
	c, err := parseConfig("belfry.yaml", []byte("# mine\nbrokers:\n  - a:9092\n  - b:9092\ntls: true\nslots: 4\nwait: 3s\n"), known, false)
	require.NoError(t, err)
	require.Equal(t, []string{"a:9092", "b:9092"}, c.values["brokers"].values)
	require.Equal(t, []string{"true"}, c.values["tls"].values)
	require.Equal(t, []string{"4"}, c.values["slots"].values)
	require.Equal(t, []string{"3s"}, c.values["wait"].values)

	for _, empty := range []string{"", "# nothing\n", "---\n"} {
		c, err = parseConfig("belfry.yaml", []byte(empty), known, false)
		require.NoError(t, err)
		require.Empty(t, c.values)
	}

	_, err = parseConfig("belfry.yaml", []byte("broker: a:9092\nslots:\n  many: 4\nwait: ~\n"), known, false)
	require.EqualError(t, err, `belfry.yaml:1:1: unknown setting "broker"; known are brokers, slots, tls, wait`+"\n"+
		"belfry.yaml:2:1: slots must be a value or a list of values\n"+
		"belfry.yaml:4:1: wait must be a value or a list of values")

	c, err = parseConfig("belfry.yaml", []byte("server_only: 1\nslots: 4\n"), known, true)
	require.NoError(t, err, "another role's setting")
	require.Len(t, c.values, 1)

	_, err = parseConfig("belfry.yaml", []byte("- a\n"), known, false)
	require.EqualError(t, err, "belfry.yaml:1:1: expected settings of the form name: value")
	_, err = parseConfig("belfry.yaml", []byte("a: [\n"), known, false)
	require.ErrorContains(t, err, "belfry.yaml:1:4: not YAML")
}

func TestConnectionFromIgnoresVariables(t *testing.T) {
	t.Setenv("BELFRY_BROKERS", "west:9092")
	t.Setenv("BELFRY_SASL_USER", "west")
	path := filepath.Join(t.TempDir(), "east.yaml")
	require.NoError(t, os.WriteFile(path, []byte("brokers: [east:9092]\ntls_ca: east.pem\nslots: 4\n"), 0o600))
	c, err := ConnectionFrom(path, slog.Default())
	require.NoError(t, err)
	require.Equal(t, []string{"east:9092", "east.pem", "belfry.", ""}, append(c.Brokers, c.TLSCA, c.Prefix, c.SASLUser))
}
