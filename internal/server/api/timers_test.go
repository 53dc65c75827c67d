package api

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestCancelWithATimeIsWarnedOf(t *testing.T) {
	requests := []run.TimerRequest{{Type: run.TimerSet, At: time.Now()}, {Type: run.TimerCancel}, {Type: run.TimerCancel, At: time.Now()}}
	require.Empty(t, ignoredByCancel(requests[:2]))
	require.Contains(t, ignoredByCancel(requests), "requests[2]: a cancel acts at once")
}
