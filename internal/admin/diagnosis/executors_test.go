package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestUnhealthyExecutors(t *testing.T) {
	f := Facts{Jobs: []Job{{Name: "thumbs", Cluster: "a", Need: member.Need{Kind: job.KindContainer}}}}
	for _, id := range []string{"w1", "w2"} {
		var m member.Listed
		m.Status = member.StatusLive
		m.Heartbeat = member.Heartbeat{ID: id, Role: member.RoleWorker, Cluster: "a", Unhealthy: map[string]string{"container": "no /run/d.sock"}}
		f.Members.Members = append(f.Members.Members, m)
	}
	require.Len(t, checkExecutors(&f), 1)
	require.Equal(t, "the executor container is unhealthy and cannot run jobs on w1, w2: no /run/d.sock", checkExecutors(&f)[0].what)
	require.Equal(t, "no worker of cluster a has a healthy executor container, which these jobs need: thumbs", checkUnservedClusters(&f)[0].what)

	f.Limited = true
	require.NotContains(t, checkExecutors(&f)[0].what, "d.sock")
	f.Jobs = nil
	require.Empty(t, checkExecutors(&f))
}
