package cpuuse

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

func TestOnlyACommandThatFollowsARunIsAParent(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"belfry", "docker"} {
		require.NoError(t, os.Symlink("/bin/sh", filepath.Join(folder, name)))
	}
	for _, line := range []string{"belfry run child --follow", "belfry logs -f child", "belfry run child", "belfry try -f jobs.yaml", "docker logs -f db"} {
		args := strings.Fields(line)
		cmd := exec.CommandContext(t.Context(), filepath.Join(folder, args[0]), append([]string{"-c", "read line"}, args[1:]...)...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		_, err := cmd.StdinPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { require.Error(t, cmd.Wait()) })
	}
	var m Meter
	require.Eventually(t, func() bool {
		sample := m.Sample(t.Context(), 0)
		use := m.Between(sample, sample)
		return use.Parents == 2 && use.Computing == 0
	}, time.Minute, 10*time.Millisecond)
}
