package needs_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// hourly returns a job that is running the due time repeated again. That may be zero.
func hourly(t *testing.T, repeated time.Time) *needs.Job {
	return &needs.Job{
		Times:       dueTimes(t, "0 * * * *"),
		Repairs:     func(period run.Range) bool { return period.Contains(repeated) },
		ExpectedEnd: func(run.ID) run.Estimate { return run.Estimate{} },
	}
}

// ask returns what j answers to a query at 12:00.
func ask(t *testing.T, j *needs.Job, u needs.Upstream, on job.On, q run.Query) (answer *run.Answer) {
	q.Until = hour(23)
	u.Subscribe(&run.Signal{From: "below", Need: job.Need{On: on}}).Ask(&q)
	u.Answer(j, needs.DefaultLimits(), hour(12), func(_ *needs.Dependant, a *run.Answer) { answer = a })
	require.NotNil(t, answer)
	return answer
}

func TestOnlyARepetitionOfTheNeededSuccessBringsItsOutputs(t *testing.T) {
	u := needs.Upstream{Results: needs.Results{{Due: hour(1), Through: hour(3), Result: run.ResultSucceeded}}}
	for repeated, blocked := range map[int]bool{1: true, 2: false, 3: true} {
		j := hourly(t, hour(repeated))
		j.Outputs = []string{"rows"}
		a := ask(t, j, u, job.OnSuccess, run.Query{Due: hour(2)})
		require.Equal(t, blocked, a.Status.Blocked, "hour %d is repeated", repeated)
	}
}

func TestOnlyARepetitionOfThePreviousDueTimeUnblocksDependsOnPast(t *testing.T) {
	u := needs.Upstream{Results: needs.Results{{Due: hour(1), Through: hour(2), Result: run.ResultSkipped}}}
	for repeated, blocked := range map[int]bool{1: true, 2: false} {
		a := ask(t, hourly(t, hour(repeated)), u, job.OnSuccess, run.Query{Due: hour(3), Previous: true})
		require.Equal(t, blocked, a.Status.Blocked, "hour %d is repeated", repeated)
	}
}

// A teardown waits for a blocked run whose blockage is busy.
func TestABlockageIsBusyWhileAChainHasYetToRepeatThePast(t *testing.T) {
	u := needs.Upstream{Results: needs.Results{{Due: hour(2), Result: run.ResultFailed}}}
	for next, busy := range map[int]bool{2: true, 3: false} {
		j := hourly(t, time.Time{})
		j.Next = map[string]time.Time{"c": hour(next)}
		a := ask(t, j, u, job.OnSuccess, run.Query{Due: hour(3), Previous: true})
		require.Equal(t, run.Blockage{Depth: 1, Busy: busy}, a.Blockage, "the chain goes on at hour %d", next)
	}
}

func TestATeardownWaitsForABlockedRunThatItsChainIsAboutToRelease(t *testing.T) {
	blocked := needs.Entry{Due: hour(3), Result: run.ResultPending, Failure: &run.Failure{Due: hour(1)}, Blockage: run.Blockage{Depth: 1}}
	u := needs.Upstream{Results: needs.Results{blocked}, Chains: []needs.Chain{{ID: "c"}}}
	for repeatsPast, want := range map[bool]run.Verdict{true: run.VerdictWait, false: run.VerdictMet} {
		j := hourly(t, time.Time{})
		j.RepeatsPast = func(string, time.Time) bool { return repeatsPast }
		a := ask(t, j, u, job.OnAlways, run.Query{Due: hour(3), Chain: "c", From: hour(1)})
		require.Equal(t, want, a.Status.Verdict)
	}
}
