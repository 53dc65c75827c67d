package api_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestBenchmarkCoversEveryRoute checks that each GET route and page is measured after a long past, or listed as one that cannot be.
func TestBenchmarkCoversEveryRoute(t *testing.T) {
	const file = "test/bench/testdata/reads.txt"
	lines, err := os.ReadFile(repo.Path(t, file))
	require.NoError(t, err)
	var missing []string
	for _, route := range newWorld(t).routes() {
		listed := regexp.MustCompile(`(?m)^(not )?` + regexp.QuoteMeta(route) + `(\?|$)`).Match(lines)
		if !listed && strings.HasPrefix(route, "GET ") {
			missing = append(missing, route)
		}
	}
	require.Empty(t, missing, "add these routes to %s", file)
}
