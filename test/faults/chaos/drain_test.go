package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDrainWaitsWhileTheBacklogShrinks(t *testing.T) {
	for name, open := range map[string][]int{
		"nothing is open": {0, 0},
		"a busy machine":  {4000, 96, 0},
		"a lost run":      {4000, 1, 1},
	} {
		waits := 0
		require.NoError(t, drain(func() int { return open[waits] }, func() error { waits++; return nil }), name)
		require.Equal(t, len(open)-1, waits, name)
	}
	require.ErrorIs(t, drain(func() int { return 1 }, func() error { return context.Canceled }), context.Canceled)
}
