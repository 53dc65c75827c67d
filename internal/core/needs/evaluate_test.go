package needs_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestEvaluateAtTheEdges(t *testing.T) {
	due := time.Date(2026, 11, 1, 2, 0, 0, 0, time.UTC)
	heldBy := func(depth int) needs.Results {
		return needs.Results{{Due: due, Result: run.ResultPending, Failure: &run.Failure{Job: "above"}, Blockage: run.Blockage{Depth: depth}}}
	}
	for name, c := range map[string]struct {
		results needs.Results
		on      job.On
		query   run.Query
		want    run.Verdict
	}{
		"a follower of a job without results waits":        {query: run.Query{Exact: true}, want: run.VerdictWait},
		"the first due time has no past":                   {query: run.Query{Previous: true}, want: run.VerdictMet},
		"a teardown runs when a failure blocks its need":   {results: heldBy(1), on: job.OnAlways, want: run.VerdictMet},
		"a teardown waits while that failure is run again": {results: heldBy(0), on: job.OnAlways, want: run.VerdictWait},
	} {
		c.query.Due = due
		_, verdict := c.results.Evaluate(job.Need{On: c.on}, &c.query, past.DueTimes{})
		require.Equal(t, c.want, verdict, name)
	}
}

func TestMatchAllNamesWhatHoldsItUp(t *testing.T) {
	first := time.Date(2026, 11, 1, 2, 0, 0, 0, time.UTC)
	second := first.Add(time.Hour)
	results := needs.Results{
		{Due: first, Through: first, Result: run.ResultUnknown},
		{Due: second, Result: run.ResultPending, Failure: &run.Failure{Job: "above"}},
	}
	for on, want := range map[job.On]time.Time{job.OnSuccess: second, job.OnFailure: first, job.OnAlways: first} {
		query := run.Query{Due: second, After: first.Add(-time.Hour)}
		entry, verdict := results.Evaluate(job.Need{On: on, Match: job.MatchAll}, &query, past.DueTimes{})
		require.Equal(t, run.VerdictWait, verdict, on)
		require.Equal(t, want, entry.Due, on)
	}
}
