package cli

import (
	"io"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

// TestParityCoversEveryCommand checks that TestServerParity runs each command that takes --server, and expects it to succeed.
func TestParityCoversEveryCommand(t *testing.T) {
	script, err := os.ReadFile("testdata/parity.txtar")
	require.NoError(t, err)
	k, err := parser(&grammar{}, "", io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	var covered, missing []string
	for _, command := range k.Model.Leaves(false) {
		flags := slices.Concat(command.AllFlags(false)...)
		if !slices.ContainsFunc(flags, func(f *kong.Flag) bool { return f.Name == "server" }) {
			continue
		}
		if command.Name == "doctor" { // it always asks Kafka, and its --server names one more thing to check
			continue
		}
		if regexp.MustCompile(`(?m)^(same|formats|twins) [0678] ` + command.Path() + `( |$)`).Match(script) {
			covered = append(covered, command.Path())
		} else {
			missing = append(missing, command.Path())
		}
	}
	require.Empty(t, missing, "add these commands to testdata/parity.txtar")
	require.Contains(t, covered, "timer list")
}
