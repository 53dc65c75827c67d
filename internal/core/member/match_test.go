package member_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestFindMismatch(t *testing.T) {
	owns := member.Slots{Partitions: []int32{0}}
	workers := []*member.Heartbeat{
		{Runs: owns, Retries: owns, Labels: map[string]string{"disk": "ssd"}},
		{Runs: owns, Labels: map[string]string{"zone": "a"}, Executors: []job.Kind{job.KindExec, job.KindHTTP}},
		{Labels: map[string]string{"gpu": "yes"}},
	}
	long := strings.Repeat("x", 60)
	for _, c := range []struct {
		kind   job.Kind
		runsOn string
		want   string
	}{
		{job.KindMicroVM, "", "no_executor: no worker has the executor microvm; start one with --microvm"},
		{job.KindExec, "disk=hdd,zone=a", `no_label: no worker has the label disk=hdd; start one with "belfry worker --label KEY=VALUE"`},
		{job.KindExec, "a=1,b=2,disk=ssd", "no worker has the labels a=1, b=2;"},
		{job.KindExec, "disk=ssd,zone=a", "no worker has the labels disk=ssd, zone=a together;"},
		{job.KindHTTP, "disk=ssd", "no worker with the executor http has the label disk=ssd;"},
		{job.KindExec, "a=" + long + ",b=" + long + ",c=1", "the labels a=" + long + " and 2 more;"},
		{job.KindExec, "gpu=yes", "no_partition: no worker that matches owns a partition of the queue runs;"},
	} {
		m := member.FindMismatch(workers, run.QueueRuns, member.Need{Kind: c.kind, RunsOn: member.Selector(c.runsOn)})
		require.NotNil(t, m, c.want)
		require.Contains(t, m.String(), c.want)
		require.True(t, run.Reason(m.String()).LacksWorker())
		require.Contains(t, run.Words(m.String()), m.Lack)
	}
	need := member.Need{Kind: job.KindHTTP, RunsOn: "zone=a"}
	require.Nil(t, member.FindMismatch(workers, run.QueueRuns, need))
	require.Equal(t, run.ReasonNoPartition, member.FindMismatch(workers, run.QueueRetries, need).Reason)
	need.Version = job.Version3
	require.Equal(t, run.ReasonOldWorker, member.FindMismatch(workers, run.QueueRuns, need).Reason)
}

func TestFreeCallSlotsCountOnlyWorkersThatHaveSome(t *testing.T) {
	live := func(calls member.Slots, partitions ...int32) member.Member {
		return member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			Role: member.RoleWorker, Cluster: "c", Calls: calls, Runs: member.Slots{Total: 1, Free: 1, Partitions: partitions},
		}}
	}
	some := member.Slots{Total: 20, Free: 10}
	free := member.FreeSlotsByCluster([]member.Member{live(some, 0), live(some), live(member.Slots{}, 1)})
	require.Equal(t, member.FreeSlots{Runs: 2, Heavy: 2, Calls: 10}, free["c"])
}
