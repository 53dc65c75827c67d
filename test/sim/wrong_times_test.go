package sim_test

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestWrongTimeSeeds runs worlds with wrong clocks, suspended machines and long stops.
// `go run ./test/sim/run -clocks` runs more.
func TestWrongTimeSeeds(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 20; seed++ {
		r, err := sim.Run(sim.WithWrongTimes(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "again with: go run ./test/sim/run -clocks -seed %d\n%s", seed, r.Report)
	}
}

// TestWrongTimeBugsAreFound compiles the simulator without each fix, in a file below internal/core.
func TestWrongTimeBugsAreFound(t *testing.T) {
	repo.Slow(t, "it compiles the shard for each bug")
	for _, bug := range []struct {
		name, file, right, wrong string
		breaks                   check.Rule
		firstSeed                int
	}{
		{"any step back is proof", "wallclock/correct.go", "return steppedBack ||", "return true || steppedBack ||", check.RuleBackwards, 100},
		{"a requested skip is reopened", "wallclock/note.go", "if !passedOver || chosen ||", "if chosen = false; !passedOver || chosen ||", check.RuleRevived, 1},
		{"a pause is reopened", "wallclock/note.go", "p.Cause = jobstate.CauseTimedPause", "p.Cause = jobstate.CauseMissed", check.RuleRevived, 1},
		{"a backfilled due time is reopened", "wallclock/note.go", "if dues.To.Before(dues.From) {", "if true {", check.RuleRevived, 1},
		{"a deleted job loses its progress", "shard/store/job.go", "if j.onlyProgress() || !j.hasProgress() {", "if true {", check.RuleTwice, 1},
		{"a step back reopens the time before a job", "wallclock/correct.go", "\treturn j.returned(now)\n", "\treturn true\n", check.RuleNotDue, 1},
		{"nobody is told of lost events", "notice/job.go", "s.sendUnknownWork()", "", check.RuleNotices, 1},
		{"lost events leave their runs", "shard/lost_events.go", "loss.Runs += s.runs.GiveUpUnknown(j, lost.OnlyReports, now)", "", check.RuleTwice, 1},
		{"lost events leave their due times", "shard/lost_events.go", "s.passOverUnknown(j, until, now)", "", check.RuleDoubled, 1},
	} {
		t.Run(bug.name, func(t *testing.T) {
			requireBugFound(t, "-clocks", bug.file, bug.right, bug.wrong, bug.breaks, bug.firstSeed)
		})
	}
}

// requireBugFound plants a bug in a file below internal/core, and runs the seeds of a kind of world until one breaks a rule.
func requireBugFound(t *testing.T, world, file, right, wrong string, breaks check.Rule, firstSeed int) {
	t.Helper()
	overlay := repo.PlantBug(t, "internal/core/"+file, right, wrong)
	last := firstSeed + 1000 // the rarest bug breaks its rule in about one of a hundred seeds
	// A bug may also break other rules, so the search goes on after such a seed.
	for seed := firstSeed; ; seed++ {
		run := exec.CommandContext(t.Context(), "go", "run", "-trimpath", "-overlay", overlay, "./run", world, "-first", strconv.Itoa(seed), "-seeds", strconv.Itoa(last-seed))
		out, err := run.CombinedOutput()
		require.Error(t, err, "the judge has not found: %s", breaks)
		t.Logf("%.200s", out)
		if strings.Contains(string(out), string(breaks)) {
			return
		}
		_, report, _ := strings.Cut(string(out), "\nseed ")
		_, err = fmt.Sscan(report, &seed)
		require.NoError(t, err)
	}
}
