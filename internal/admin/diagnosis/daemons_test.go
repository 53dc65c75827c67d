package diagnosis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestDaemonsThatPileUpAreNamed(t *testing.T) {
	f := healthy()
	f.Members.Members[2].Daemons = []member.JobDaemons{{Job: "mirror", Runs: 4, Programs: "ssh-agent"}}
	found := problems(t, f)
	require.Len(t, found, 1)
	require.Contains(t, found[0], `job "mirror" has left daemons from 4 runs on w-1 (ssh-agent)`)
	require.False(t, slices.ContainsFunc(Check(f), Blocks), "jobs still run")
}
