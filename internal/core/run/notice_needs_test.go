package run_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestNoticeWordsAboutNeeds(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2026, 11, 1, hour, 0, 0, 0, time.UTC) }
	failure := &run.Failure{Job: "extract", At: at(2), Via: []string{"load"}}
	for want, n := range map[string]run.Notice{
		"the run due at 01:00 failed: exit code 1. This blocks a, b and c. Last output: refused": {
			When: job.WhenFailed, Due: at(1), Blocks: []string{"a", "b", "c"}, Outcome: &run.Outcome{State: run.StateFailed, ExitCode: 1, Tail: "refused"},
		},
		"the run due at 01:00 was missed: it waited for load, which waited for extract, which failed at 02:00": {
			When: job.WhenMissed, Due: at(1), Failure: failure,
		},
		"will not be done by 06:00: it waits for load, which waits for extract, which failed at 02:00": {
			When: job.WhenNotDone, Until: at(6), Reason: run.ReasonNeeds, Failure: failure,
		},
		"will not be done by 06:00: the job is waiting for its dependencies. The estimated finish time is 07:00": {
			When: job.WhenNotDone, Until: at(6), Reason: run.ReasonNeeds, Expected: at(7),
		},
	} {
		require.Equal(t, want, run.NoticeWordsWith(&n, func(at time.Time) string { return at.Format("15:04") }))
	}
	require.Equal(t, "a, b, c, d, e, f, g, h, i, j and 2 more", run.JobList(strings.Split("abcdefghijkl", "")))
}
