package health

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// A mutant is a bug in a file below internal/core, and what the judge must say about it.
type mutant struct{ name, file, right, wrong, complaint string }

func mutants() []mutant {
	return []mutant{
		{"a hung job looks fine", "health/stall.go", "if j.Pause() != NotPaused {", "if true {", "looks fine|not told of stalled"},
		{"a slow job is stalled", "health/stall.go", "usual := j.usual()", "usual := usualTime{}", "stalled is false"},
		{"a hang on one host looks fine", "health/stall_run.go", "if !a.IsChild() || a.Trigger", "if true || a.Trigger", "looks fine|not told of stalled"},
		{"expected_duration does not limit a run", "health/stall_run.go", "max(hungExpectedFactor*", "max(1000*", "looks fine|not told of stalled"},
		{"the usual time does not limit a run", "health/stall_run.go", "case took > 0 &&", "case false &&", "looks fine|not told of stalled"},
		{"only ten runs are remembered", "jobstate/usual.go", "st.Usual.add(took, waited,", "st.Usual.add(0, waited,", "stalled is false"},
		{"a suspend counts as running", "shard/wake.go", "s.noteSuspended(in.Evidence.Skipped)", "", "(stalled|long) is false"},
		{"a jump counts as running", "jobstate/usual.go", "if includesJump {", "if includesJump && false {", "looks fine|not told of stalled"},
		{"a paused job owes what lost events hide", "shard/load.go", "n.ExcusePassedOver()", "false && n.ExcusePassedOver()", "(not_done|overdue) is false"},
		{"a delayed run that is replaced stalls its job", "jobstate/owed.go", "if replaced && ev.Trigger", "if false && ev.Trigger", "stalled is false"},
		{"a hold lets retries start", "admission/decide.go", "phase.Running || r.Takeover", "phase.Running || r.Takeover || r.Retry", "starts during a hold"},
		{"a forgotten hold is not late", "health/hold.go", "HoldForgottenAfter = time.Hour", "HoldForgottenAfter = 1000 * time.Hour", "not told of the hold"},
		{"an old backfill hides a failure", "jobstate/results.go", "r.Succeeded() && !r.Repeat", "r.Succeeded()", "a failure is hidden"},
		{"an old requeue resolves a failure", "jobstate/job.go", "sum.Repeat && sum.Succeeded()", "false", "recovered is false|not told of failing"},
		{"a deadline needs a rule", "health/job.go", " || hasDeadline(def)\n", "\n", "a missed deadline is hidden"},
		{"a resume resets no_success", "health/no_success.go", "Latest(success, j.expectFrom())", "Latest(success, w.Since)", "deadline is hidden"},
		{"a resume drops done_by", "health/done_by.go", "{j.doneByFrom(),", "{w.Since,", "deadline is hidden"},
		{"done_by looks 40 days ahead", "health/done_by.go", "first.IsZero() {", "first.IsZero() || first.Sub(j.doneThrough()) > 960*time.Hour {", "deadline is hidden"},
		{"a new target waits for a failure", "health/failing.go", "case Failing(c.State):", "case false:", "not told of failing"},
		{"a backlog of timers is not late", "health/late.go", "if after > firedLate {", "if false {", "not told of late"},
		{"not_done at every due time", "health/done_by.go", "d.certainAt = j.certainAt(d)", "d.certainAt = d.due", "(not_done|overdue) is false"},
		{"not_done for each day of an outage", "health/done_by.go", "c.lastNotDone(next)", "next", "several not_done"},
		{"failing at every failure", "health/failing.go", "failures, failures-1", "failures, 0", "knows of this failing already"},
	}
}

// TestMutantsAreFound compiles the judge with each bug.
func TestMutantsAreFound(t *testing.T) {
	repo.Slow(t, "it compiles the shard for each bug")
	for _, m := range mutants() {
		t.Run(m.name, func(t *testing.T) {
			overlay := repo.PlantBug(t, "internal/core/"+m.file, m.right, m.wrong)
			judge := exec.CommandContext(t.Context(), "go", "test", "-trimpath", "-vet=off", "-overlay", overlay, "-failfast", "-run", "JudgeAgrees", ".", "-seeds", "500")
			out, err := judge.CombinedOutput()
			require.Error(t, err, "the judge has not noticed")
			require.Regexp(t, m.complaint, string(out[max(0, len(out)-1000):]))
		})
	}
}
