package members_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestWorkersOf(t *testing.T) {
	worker := func(id, cluster string, status member.Status, labels map[string]string) member.Listed {
		b := member.Heartbeat{ID: id, Role: member.RoleWorker, Cluster: cluster, Labels: labels, Reads: job.NewestVersion, Runs: member.Slots{Total: 1}}
		return member.Listed{Heartbeat: b, Status: status}
	}
	ssd := map[string]string{"disk": "ssd"}
	retries := worker("retries", "web", member.StatusLive, ssd)
	retries.Runs, retries.Retries = member.Slots{}, member.Slots{Total: 1}
	drained := worker("web4", "web", member.StatusLive, ssd)
	drained.Drained = true
	all := []member.Listed{
		drained,
		worker("db1", "db", member.StatusLive, ssd),
		worker("web1", "web", member.StatusLive, ssd),
		worker("web2", "web", member.StatusLive, nil),
		worker("web3", "web", member.StatusGone, ssd),
		retries,
	}
	for name, c := range map[string]struct {
		job        job.Job
		want       []string
		onlyOnWeb1 bool
	}{
		"any worker": {job.Job{Cluster: "web"}, []string{"web1", "web2"}, false},
		"a label":    {job.Job{Cluster: "web", Action: job.Action{RunsOn: ssd}}, []string{"web1"}, true},
		"hosts":      {job.Job{Cluster: "web", Hosts: []string{"web2", "web3"}}, []string{"web2"}, false},
		"executor":   {job.Job{Cluster: "web", Action: job.Action{Isolation: job.IsolationMicroVM}}, []string{}, true},
	} {
		require.Equal(t, c.want, members.WorkersOf(&c.job, all), name)
		require.Equal(t, c.onlyOnWeb1, members.OnlyOn("web1", &c.job, all), name)
	}
}
