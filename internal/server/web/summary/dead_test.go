package summary

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestDeadRowShowsCause(t *testing.T) {
	var l dead.Letter
	l.Run, l.Reason = &run.Run{ID: "a"}, run.ReasonAttemptsUsed
	l.Outcome = &run.Outcome{State: run.StateFailed, ExitCode: 1, StderrLine: "disk full", Tail: "disk full\nstep 1 done\n"}
	row := DeadLetterOf(&l, view.Clock{Zone: time.UTC})
	require.Equal(t, "exit code 1", row.Why)
	require.Equal(t, "disk full", row.Cause)
}

func TestAnUndeliveredNoticeIsNoUnreadableRecord(t *testing.T) {
	var l dead.Letter
	l.Topic, l.Key, l.Reason = "belfry.notices", []byte("backup"), "notice not delivered to chat: 404"
	require.Equal(t, "an undelivered notice about backup", DeadLetterOf(&l, view.Clock{Zone: time.UTC}).Subject)
	l.Reason = "invalid character"
	require.Equal(t, "an unreadable record", DeadLetterOf(&l, view.Clock{Zone: time.UTC}).Subject)
}
