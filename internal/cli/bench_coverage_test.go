package cli

import (
	"io"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestBenchmarkCoversEveryCommand checks that each command is measured after a long past, or listed as one that does not read it.
func TestBenchmarkCoversEveryCommand(t *testing.T) {
	const file = "test/bench/testdata/reads.txt"
	lines, err := os.ReadFile(repo.Path(t, file))
	require.NoError(t, err)
	k, err := parser(&grammar{}, "", io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	var missing []string
	for _, command := range k.Model.Leaves(false) {
		if !regexp.MustCompile(`(?m)^(both|direct|not) ` + regexp.QuoteMeta(command.Path()) + `( |$)`).Match(lines) {
			missing = append(missing, command.Path())
		}
	}
	require.Empty(t, missing, "add these commands to %s", file)
}
