package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience is how long an attack may need to show an effect on a busy machine.
const patience = 30 * time.Second

// TestEachAttackTakesEffectAndIsUndone attacks a real lab in every way, without much
// load.
func TestEachAttackTakesEffectAndIsUndone(t *testing.T) {
	if os.Getenv("BELFRY_TEST_CHAOS") == "" {
		t.Skip("SKIPPED: BELFRY_TEST_CHAOS=1 starts a lab, which takes a minute")
	}
	t.Chdir(repo.Path(t, "."))
	e, err := readExperiment("test/faults/chaos/experiments/scheduler-killed.yaml")
	require.NoError(t, err)
	e.Tags = []string{diskOf}
	l := &lab{}
	t.Cleanup(func() { require.NoError(t, l.stop()) })
	o := options{version: kafkatest.Latest, rate: 1, shards: zones}
	require.NoError(t, l.start(t.Context(), e, o))
	a, err := l.newArm(e, o, 1, true)
	require.NoError(t, err)
	t.Cleanup(a.stop)
	require.NoError(t, a.begin(t.Context()))

	for _, attack := range []string{
		"kill scheduler-1", "terminate worker-2", "freeze worker-1", "freeze broker-2", "cut scheduler-2", "deafen worker-3", "mute worker-3",
		"lose 20 broker-1", "slow 64kbit broker-1", "throttle 2 scheduler-3", "kill prometheus", "kill alertmanager",
		"delay 100ms 50ms worker-1", "burn 2 worker-2", "exhaust worker-3", "fill disk", "damage disk", "cut coordinator",
		"depose broker-3",
		"kill controller-leader", "kill beats-leader", "kill broker-1 broker-2 broker-3", "cut zone-1",
	} {
		t.Run(attack, func(t *testing.T) {
			require.NoError(t, l.do(t.Context(), strings.Fields(attack)))
			deeds := l.deeds
			require.NotEmpty(t, deeds)
			for _, d := range deeds {
				site.Await(t, patience, "an effect of "+d.name, func() bool { return d.action.Took(t.Context()) })
			}
			require.NoError(t, l.heal(t.Context()))
			require.Empty(t, l.deeds)
			for _, d := range deeds {
				require.True(t, d.took, d.name)
				// The kernel's count of what it has throttled stays.
				if !strings.HasPrefix(d.name, "throttle") && !strings.HasPrefix(d.name, "burn") {
					site.Await(t, patience, "the end of "+d.name, func() bool { return !d.action.Took(t.Context()) })
				}
			}
		})
	}
}
