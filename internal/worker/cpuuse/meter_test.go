package cpuuse

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
)

func TestOnlyTheWorkersOwnProcessesCount(t *testing.T) {
	const self, keeper, command, child, shim, adopted, neighbour, orphan = 10, 11, 12, 13, 20, 21, 30, 40
	m := Meter{adopted: []int{shim, 99}}
	all := []process{
		{pid: 1},
		{pid: child, parent: command},
		{pid: self, parent: 1},
		{pid: keeper, parent: self},
		{pid: command, parent: keeper},
		{pid: shim, parent: 1},
		{pid: adopted, parent: shim},
		{pid: neighbour, parent: 1},
		{pid: orphan, parent: 39},
	}
	var own []int
	for _, p := range m.ownProcesses(all, self) {
		own = append(own, p.pid)
	}
	require.ElementsMatch(t, []int{self, keeper, command, child, shim, adopted}, own)
	require.Equal(t, map[int]bool{1: true, neighbour: true, orphan: false}, m.foreign)
	require.Equal(t, []int{shim}, m.adopted, "the ID of a shim that has ended may be reused")
}

func TestUseBetweenTwoSamples(t *testing.T) {
	const ms = time.Millisecond
	type times = map[int]time.Duration
	for name, c := range map[string]struct {
		first, second Sample
		used          float64
		computing     int
	}{
		"two commands compute": {Sample{groups: times{1: 0, 2: 500 * ms}}, Sample{groups: times{1: 1000 * ms, 2: 1000 * ms}}, 1.5, 2},
		"a command that has ended has left its time to its parent": {
			Sample{groups: times{1: 0, 2: 9000 * ms}}, Sample{groups: times{1: 9250 * ms}}, 0.25, 1,
		},
		"neighbours keep two threads from the CPUs": {
			Sample{groups: times{1: 0}, runnable: map[int]int{5: 1, 6: 1}}, Sample{groups: times{1: 100 * ms}, runnable: map[int]int{5: 1, 6: 1}}, 2, 1,
		},
		"a loop that polls is seen awake": {Sample{runnable: map[int]int{5: 1}}, Sample{runnable: map[int]int{6: 1}}, 0, 0},
		"a container computes": {
			Sample{external: map[string]time.Duration{"a": 1000 * ms}}, Sample{external: map[string]time.Duration{"a": 2000 * ms, "unknown": time.Hour}}, 1, 1,
		},
	} {
		c.first.at, c.second.at = time.Second, 2*time.Second
		want := claim.CPUUse{From: time.Second, Used: c.used, Available: 0.5, Computing: c.computing}
		require.Equal(t, want, NewMeter(0.5, nil).Between(c.first, c.second), name)
	}
}
