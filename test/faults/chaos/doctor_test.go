package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDoctorMustFindTheAttackAndMakeItsOtherChecks(t *testing.T) {
	const whole = `[{"check":"brokers: 2","wrong":"down"},{"check":"disks of the brokers"},{"check":"replicas of b.events"},
		{"check":"queues"},{"check":"schedulers and workers"},{"check":"crashes on this host"}]`
	require.True(t, diagnosed(whole, "brokers", "b.events"))
	for _, out := range []string{"", strings.Replace(whole, `,"wrong":"down"`, "", 1), strings.Replace(whole, `{"check":"queues"},`, "", 1)} {
		require.False(t, diagnosed(out, "brokers", "b.events"), out)
	}
	require.True(t, (&figures{Expected: []expectation{{Untimed: true}}}).missedUntimed())
	require.False(t, (&figures{Expected: []expectation{{}, {Untimed: true, Held: true}}}).missedUntimed())
}
