package notice_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestNoticeOfDependencyDoesNotReportOutage(t *testing.T) {
	missed := func(reason string) *run.Notice {
		return &run.Notice{When: job.WhenMissed, Reason: reason, To: []string{"chat"}}
	}
	require.True(t, notice.ReportsOutage(missed(run.ReasonNoWorker)))
	require.False(t, notice.ReportsOutage(missed(run.Detailed(run.ReasonUpstreamSkipped, "a"))))
}
