package exec_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

// Nothing cancels the attempt, as with a worker that is stopped.
func TestTheKeeperKillsACommandWhoseTimeIsUp(t *testing.T) {
	e := newExecutor(t, exec.Options{Keeper: keeperArgv(), KillGrace: time.Millisecond})
	o := begin(t, e, executor.Attempt{Action: job.Action{Command: []string{"sleep", "30"}}, TimeLeft: func() time.Duration { return 0 }}).end(t)
	require.Equal(t, run.StateLost, o.State)
	require.Equal(t, run.ReasonOutOfTouch, o.Reason)
}
