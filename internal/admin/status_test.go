package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestSummary(t *testing.T) {
	for _, c := range []struct {
		counts  status.Counts
		blocked bool
		level   status.Level
		want    string
	}{
		{status.Counts{}, false, status.LevelEmpty, "There are no jobs yet."},
		{status.Counts{Jobs: 1}, false, status.LevelOK, "The job is fine: it is neither failing nor late."},
		{status.Counts{Jobs: 7}, false, status.LevelOK, "All 7 jobs are fine: none is failing or late."},
		{
			status.Counts{Jobs: 7, Late: 1, Unmet: 1, Dead: 2},
			false, status.LevelWarning,
			"No jobs are failing. 1 job is late. 1 job is missing its deadline for a successful run. 2 failures from the last 24 hours need attention (belfry dead list).",
		},
		{status.Counts{Jobs: 7, Failing: 1, Aside: 1, Unserved: []string{"b"}}, true, status.LevelError, "1 of 7 jobs is failing. 1 job is stopped by an error. Cluster b has no worker, so its jobs cannot run."},
		{status.Counts{Jobs: 7, Late: 1, HostsDown: []string{"web1"}}, false, status.LevelWarning, "No jobs are failing. 1 job is late. 1 host is down."},
		{status.Counts{Jobs: 7, Late: 1}, true, status.LevelError, "A problem prevents jobs from running or being updated."},
	} {
		level, text := c.counts.Summary(c.blocked)
		require.Equal(t, c.want, text)
		require.Equal(t, c.level, level)
	}
}

func TestJudge(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 30, 0, 0, time.UTC)
	ago := func(minutes int) time.Time { return now.Add(-time.Duration(minutes) * time.Minute) }
	result := func(state run.State, due int) jobstate.Summary {
		return jobstate.Summary{State: state, Due: ago(due), EndedAt: now}
	}
	active := func(state phase.Phase, since int) []jobstate.Active {
		return []jobstate.Active{{Phase: state, NotBefore: ago(since)}}
	}
	for name, c := range map[string]struct {
		st                   jobstate.JobState
		paused, failed, late bool
	}{
		"skipped after a failure":  {st: jobstate.JobState{Recent: []jobstate.Summary{result(run.StateDead, 90), result(run.StateSkipped, 30)}}, failed: true},
		"an old failure, requeued": {st: jobstate.JobState{Recent: []jobstate.Summary{result(run.StateDead, 30), result(run.StateSucceeded, 90)}}},
		"an old due time fails":    {st: jobstate.JobState{Recent: []jobstate.Summary{result(run.StateSucceeded, 30), result(run.StateDead, 90)}}},
		"overdue":                  {st: jobstate.JobState{Active: active(phase.Claimed, 2)}, late: true},
		"just due":                 {st: jobstate.JobState{Active: active(phase.Dispatched, 0)}},
		"running for long":         {st: jobstate.JobState{Active: active(phase.Running, 20)}},
		"behind an earlier run":    {st: jobstate.JobState{Deferred: []jobstate.Deferred{{Due: ago(30)}}}, late: true},
		"waiting for needs":        {st: jobstate.JobState{Links: &jobstate.Links{Waiting: []jobstate.Waiting{{Due: ago(30), Until: ago(-30)}}}}},
		"undecided":                {st: jobstate.JobState{Through: ago(90)}, late: true},
		"undecided, but paused":    {st: jobstate.JobState{Through: ago(90)}, paused: true},
	} {
		if c.st.Through.IsZero() {
			c.st.Through = ago(30)
		}
		compiler := job.NewCompiler()
		j := jobs.JobState{JobStatus: jobs.NewStatus(compiler, topic.Job{AppliedAt: ago(600), Job: hourly("a", "east")}, c.paused, "", now)}
		j.Judge(compiler, &c.st, now)
		require.Equal(t, []bool{c.failed, c.late}, []bool{j.Failing(), j.Late}, name)
	}
}

func TestSelector(t *testing.T) {
	j := &job.Job{Name: "etl/eu/load", Labels: map[string]string{"team": "data"}}
	for pattern, want := range map[string]bool{"etl/eu/load": true, "*": true, "etl/*": true, "*/load": true, "etl/[de]?/*": true, "etl": false, "eu/*": false, "[": false} {
		require.Equal(t, want, jobs.Selector{Names: []string{pattern}}.Match(j), pattern)
	}
	require.True(t, jobs.Selector{Labels: map[string]string{"team": "data"}}.Match(j))
	require.False(t, jobs.Selector{Names: []string{"*"}, Labels: map[string]string{"tier": ""}}.Match(j))
}

func TestFailureTextDoesNotBlameOutputForAKill(t *testing.T) {
	for want, o := range map[string]*run.Outcome{
		"the last run failed":                  nil,
		"disk full (last output; exit code 1)": {State: run.StateFailed, ExitCode: 1, Tail: "disk full"},
		"HTTP 503. Last output: maintenance":   {State: run.StateFailed, Status: "HTTP 503", Tail: "maintenance"},
		"timed out. Last output: fine":         {State: run.StateTimedOut, Tail: "fine"},
		"killed by SIGKILL. Last output: fine": {State: run.StateFailed, Signal: "SIGKILL", Tail: "fine"},
	} {
		require.Equal(t, want, runs.FailureText(o))
	}
}
