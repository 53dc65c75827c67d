package diagnosis

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestDrainedWorkerIsNoProblem(t *testing.T) {
	f := healthy()
	worker := &f.Members.Members[2]
	worker.Drained, f.Members.Drained = true, []member.Drain{{Worker: "w-1", Cluster: "prod"}}
	require.Empty(t, problems(t, f))

	worker.Status, f.Jobs[0].Hosts = member.StatusGone, []jobstate.Host{{Name: "w-1", Down: f.Now}}
	require.Empty(t, problems(t, f), "it may be down for its maintenance")

	f.Jobs[1].Paused = false
	require.Equal(t, []string{"cluster none has no live worker, so these jobs wait: b"}, problems(t, f))
}

func TestReplacementOfADrainedWorkerHasTimeToGetAPartition(t *testing.T) {
	f := healthy()
	other, drained := f.Members.Members[2], &f.Members.Members[2]
	other.ID, other.Runs.Partitions = "w-2", []int32{0, 1, 2}
	drained.Labels, f.Jobs[0].Need.RunsOn = map[string]string{"role": "db"}, "role=db"
	replacement := *drained
	replacement.ID, replacement.StartedAt = "w-3", f.Now.Add(-time.Second)
	drained.Drained, f.Members.Drained = true, []member.Drain{{Worker: "w-1", Cluster: "prod"}}
	f.Members.Members = append(f.Members.Members, other, replacement)
	require.Empty(t, problems(t, f))

	f.Members.Members[len(f.Members.Members)-1].StartedAt = replacement.At.Add(-assignedWithin)
	require.Contains(t, problems(t, f)[0], "not assigned a partition")
}

func TestStoppingWorkerIsNoReasonToResize(t *testing.T) {
	f := healthy()
	f.Members.Members[2].Stopping = true
	require.Equal(t, []string{"the only workers of cluster prod that can run these jobs are shutting down: a"}, problems(t, f))
}
