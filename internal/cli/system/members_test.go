package system

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestDrainedWorkerDoesNotLookFull(t *testing.T) {
	m := member.Listed{Heartbeat: member.Heartbeat{Role: member.RoleWorker, Drained: true}}
	require.Equal(t, render.Wording{Piped: "0 of 8 free", Shown: "drained"}, otherSlots(&m, member.Slots{Total: 8}))
}

func TestNumbers(t *testing.T) {
	for want, ns := range map[string][]int32{
		"": nil, "4": {4}, "0-7": {7, 6, 5, 4, 3, 2, 1, 0}, "0-2,5,7-8": {0, 1, 2, 5, 7, 8},
	} {
		require.Equal(t, want, numbers(ns))
	}
}
