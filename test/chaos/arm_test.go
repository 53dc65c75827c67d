package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAttackedArmEndsAfterSomeSteadySeconds(t *testing.T) {
	steady := slices.Repeat([]second{{Controller: 1, Tickets: []string{"RunsLost"}}}, wellFor)
	for name, bad := range map[string]second{
		"a page":        {Controller: 1, Pages: []string{"NoScheduler"}},
		"no owner":      {Controller: 1, Unowned: 1},
		"no leader":     {Controller: 1, Leaderless: 1},
		"no controller": {},
	} {
		seconds := append([]second{bad}, steady...)
		require.True(t, amiss(seconds[:wellFor], 0, true), name)
		require.False(t, amiss(seconds, 0, true), name)
	}
	require.True(t, amiss(steady, 1, true), "runs were behind in the first second")
	require.False(t, amiss(append(steady, steady[0]), 1, true))
	require.False(t, amiss(make([]second, wellFor), 0, false), "the embedded broker needs no controller")
}
