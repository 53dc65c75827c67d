package claim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestOneJobLeavesSlotsOfAHostToOthers(t *testing.T) {
	for host, want := range map[string][]int{"": {8, 0, 0}, "web1": {6, 1, 1}} {
		p := &player{t: t, lanes: 1, state: claim.New(claim.Config{Name: "web1", Slots: 8})}
		p.heartbeat(0)
		free := 8
		for i, name := range []string{"hangs", "hangs-too", "backup"} {
			var polled []claim.Polled
			for n := range 10 {
				polled = append(polled, claim.Polled{Run: run.Run{ID: run.ID(fmt.Sprint(name, n)), Job: name, Host: host, Fence: 1, Attempt: 1, NotBefore: start(), StagedAt: start()}})
			}
			c := p.state.Decide(run.QueueRuns, polled, p.now())
			p.hear()
			require.Len(t, p.state.Step(claim.Claimed{Queue: c.Queue, Number: c.Number}, p.now()), want[i], "starts of %s on %q", name, host)
			free -= want[i]
			require.Equal(t, free, p.state.Heartbeat(p.now()).Slots.Free, "after %s on %q", name, host)
		}
	}
}
