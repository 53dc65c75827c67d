package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestDeploymentSeeds runs worlds with long holds, reused names and short jumps of the clock.
// `go run ./test/sim/run -deployments` runs more.
func TestDeploymentSeeds(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 6; seed++ {
		r, err := sim.Run(sim.WithDeployments(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "again with: go run ./test/sim/run -deployments -seed %d\n%s", seed, r.Report)
		require.Positive(t, r.Report.Held)
	}
}

// TestDeploymentBugsAreFound compiles the simulator without each fix.
func TestDeploymentBugsAreFound(t *testing.T) {
	repo.Slow(t, "it compiles the shard for each bug")
	for _, bug := range []struct {
		name, file, right, wrong string
		breaks                   check.Rule
	}{
		{"a short jump is followed", "wallclock/gate.go", "if jumped && !confirmed &&", "if false && !confirmed &&", check.RuleHeld},
		{"a hold ends single hosts", "admission/deadline.go", "return r.Child && obstacle.StopsDeadline", "return false", check.RuleCutInTwo},
		{"a hold counts as duration", "shard/runs/fan_out.go", "Held: f.HeldBeforeEnd(),", "", check.RuleDuration},
		{"a hold disables replace", "admission/decide.go", "p.replaceAfterHold(r)", "", check.RuleNotReplaced},
		{"a full queue skips due times", "shard/runs/needs_wait.go", "return rs.queueRoom(j)", "return MaxBurst", check.RuleLostDue},
		{"the incident of a hold stays open", "notice/job.go", "s.closeHoldIncident()", "", check.RuleNotices},
		{"a new job inherits runs", "jobstate/creation.go", "= !st.Active[i].Phase.InShard()", "= false", check.RuleInherited},
	} {
		t.Run(bug.name, func(t *testing.T) {
			requireBugFound(t, "-deployments", bug.file, bug.right, bug.wrong, bug.breaks, 1)
		})
	}
}
