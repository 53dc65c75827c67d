package admin_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestStatesPage holds the manual's page of states to the code. With REWRITE=1, it writes the reasons again.
func TestStatesPage(t *testing.T) {
	const mark = "<!-- generated: reasons -->\n"
	path := repo.Path(t, "docs/reference/states.md")
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	head, reasons, _ := strings.Cut(string(page), mark)
	if os.Getenv("REWRITE") != "" {
		reasons = reasonTables()
		require.NoError(t, os.WriteFile(path, []byte(head+mark+reasons), 0o644))
	}
	require.Equal(t, reasonTables(), reasons, "REWRITE=1 writes the page again")
	for _, word := range runs.StateWords() {
		require.Contains(t, head, "`"+word+"`")
	}
	all := health.Summary{Suspended: true, Failing: true, Blocked: true, Late: true, NotInTime: true, Stalled: true, Paused: true, Running: true}
	for _, word := range all.Words() {
		require.Contains(t, head, fmt.Sprintf("| %s | `%s` |", health.Label(word), strings.ReplaceAll(word, " ", "_")))
	}
}

func reasonTables() string {
	lateness := map[run.Lateness]string{run.Late: "yes", run.LateAfterItsEnd: "after its end", run.LateForNotices: "notice only", run.NeverLate: "no"}
	var b strings.Builder
	for _, group := range run.ReasonTable() {
		fmt.Fprintf(&b, "\n### %s\n\n| reason | meaning | late | what to do |\n|---|---|---|---|\n", group.Title)
		for _, row := range group.Reasons {
			late := ""
			if row.Wait != "" {
				late = lateness[row.Lateness]
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", row.Word, row.Sentence, late, row.Remedy)
		}
	}
	return b.String()
}
