package acceptance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// deployUnderLoad has two deployments overlap while ten jobs and a dependant are due every two seconds, and replaces the
// scheduler meanwhile. No command may run during the holds, and each due time must run once.
func deployUnderLoad(t *testing.T, user *site.Site, killScheduler func()) {
	const jobs, every = 11, 2 * time.Second
	dir := t.TempDir()
	journal, file := filepath.Join(dir, "journal"), filepath.Join(dir, "jobs.yaml")
	shared := fmt.Sprintf(`labels: {team: shop}, catch_up: {policy: all}, command: 'sleep 0.2; echo $BELFRY_JOB $BELFRY_DUE >>"%s"'`, journal)
	lines := []string{"jobs:", "  - {name: shop-0, needs: shop-1, " + shared + "}"}
	for n := 1; n < jobs; n++ {
		lines = append(lines, fmt.Sprintf("  - {name: shop-%d, schedule: '*/2 * * * * *', seconds: true, %s}", n, shared))
	}
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	ran := func() string {
		text, _ := os.ReadFile(journal) // it is missing at first
		return string(text)
	}
	shop := func(args ...string) { retry(t, user, append(args, "--label", "team=shop", "--yes")...) }
	retry(t, user, "apply", "-f", file)
	site.Await(t, patience, "the first runs", func() bool { return strings.Count(ran(), "shop-0 ") > 1 })

	began := time.Now().UTC().Truncate(every)
	shop("pause", "--hold", "first", "--wait-for-runs")
	before := ran()
	shop("pause", "--hold", "second", "--wait-for-runs")
	killScheduler()
	shop("resume", "--hold", "first")
	installation{user: user}.prints(t, "held: second", "runs", "--job", "shop-1", "-o", "json")
	require.Equal(t, before, ran(), "a command has run during a hold")
	shop("resume", "--hold", "second")

	for due, ended := began, time.Now(); due.Before(ended); due = due.Add(every) {
		suffix := " " + due.Format(time.RFC3339) + "\n"
		site.Await(t, patience, "the runs due at"+suffix, func() bool { return strings.Count(ran(), suffix) >= jobs })
	}
	shop("pause", "--wait-for-runs")
	all := slices.Sorted(strings.Lines(ran()))
	require.Equal(t, slices.Compact(slices.Clone(all)), all, "a due time has run twice")
}
