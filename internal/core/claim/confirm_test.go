package claim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestAStagedRunThatIsLateAfterAnOutageNeedsConfirming(t *testing.T) {
	ago := func(seconds int) time.Time { return start().Add(-time.Duration(seconds) * time.Second) }
	for name, c := range map[string]struct {
		staged, due, inTouch int
		confirm              bool
	}{
		"due during the outage":    {25, 20, 1, true},
		"due after it":             {25, -5, 1, false},
		"late because of the load": {25, 20, 3600, false},
		"requested":                {20, 20, 1, false},
	} {
		p := &player{t: t, lanes: 1, state: claim.New(claim.Config{Slots: 1, Executors: map[job.Kind]run.Capabilities{job.KindExec: {}}})}
		p.heartbeat(0)
		r := run.Run{ID: "a", Fence: 1, Attempt: 1, NotBefore: ago(c.due), StagedAt: ago(c.staged)}
		verdict := p.state.Decide(run.QueueRuns, []claim.Polled{{Run: r, InTouchSince: ago(c.inTouch)}}, p.now()).Verdicts[0]
		require.Equal(t, run.EventClaimed, verdict.Event, name)
		require.Equal(t, c.confirm, verdict.Confirm, name)
	}
}
