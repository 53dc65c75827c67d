package cpuuse

import (
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheChildOfARunningCommandIsSeenToCompute(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "sh -c 'while :; do :; done' & wait")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start())
	group := cmd.Process.Pid
	t.Cleanup(func() {
		require.NoError(t, syscall.Kill(-group, syscall.SIGKILL))
		require.Error(t, cmd.Wait())
	})
	var m Meter
	first := m.Sample(t.Context(), 0)
	require.Eventually(t, func() bool {
		second := m.Sample(t.Context(), time.Hour)
		use := m.Between(first, second)
		first = second
		first.at = 0
		return second.groups[group] >= 50*time.Millisecond && use.Computing == 1
	}, 2*time.Minute, 10*time.Millisecond)
}
