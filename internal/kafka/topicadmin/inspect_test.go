package topicadmin

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestCheckReplicas covers each problem that a partition can have.
func TestCheckReplicas(t *testing.T) {
	s := topic.Setting{Name: "belfry.events", Replication: 3}
	for wrong, p := range map[string]kadm.PartitionDetail{
		"":                                {Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{3, 1, 2}},
		"partition 0 has no leader":       {Leader: -1, Replicas: []int32{1, 2, 3}},
		"partition 0 has 2 of 3 replicas": {Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}},
		"only the replicas 1, 2 of partition 0 are in sync, not all of 1, 2, 3": {Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}},
	} {
		f := checkReplicas(s, kadm.TopicDetail{Partitions: kadm.PartitionDetails{0: p}})
		require.Equal(t, wrong, f.Problem)
		require.Equal(t, wrong == "", f.Remedy == "")
	}
}

// TestCheckConfig checks that unsafe settings are reported with the command that
// corrects them, and that the retention is not reported.
func TestCheckConfig(t *testing.T) {
	a := &Admin{names: topic.Names{Prefix: "b."}}
	all := topic.Settings(a.names, nil, 8, 3)
	s := all[0]
	have := map[string]string{"cleanup.policy": "compact", "min.insync.replicas": "2", "unclean.leader.election.enable": "false", "delete.retention.ms": "1"}
	require.Empty(t, a.checkConfig(s, 3, have).Problem)
	require.Empty(t, a.checkConfig(topic.Settings(a.names, nil, 8, 2)[0], 3, have).Problem, "a broker that is down changes nothing")
	have["unclean.leader.election.enable"], have["min.insync.replicas"] = "true", "1"
	f := a.checkConfig(s, 3, have)
	require.Equal(t, "min.insync.replicas is 1, not 2; unclean.leader.election.enable is true, not false", f.Problem)
	require.Equal(t, "kafka-configs.sh --alter --entity-type topics --entity-name b.jobs "+
		"--add-config min.insync.replicas=2,unclean.leader.election.enable=false", f.Remedy)

	members := all[4]
	have = map[string]string{"cleanup.policy": "delete", "min.insync.replicas": "2"}
	require.Empty(t, a.checkConfig(members, 3, have).Problem)
	require.Equal(t, "min.insync.replicas is 2, not 1", a.checkConfig(members, 2, have).Problem, "a service has overruled the setting")
}

func TestADeadBrokerIsOneProblem(t *testing.T) {
	for want, p := range map[string]kadm.PartitionDetail{
		"^$": {Leader: 1, ISR: []int32{1, 2}}, "in sync": {Leader: 1, ISR: []int32{1}}, "no leader": {Leader: -1, ISR: []int32{3}},
	} {
		p.Replicas = []int32{1, 2, 3}
		d := kadm.TopicDetail{Partitions: kadm.PartitionDetails{0: p}}
		findings := []Finding{checkReplicas(topic.Setting{Name: "events"}, d)}
		blameBrokers(findings, kadm.TopicDetails{"events": d}, []int32{3})
		require.Regexp(t, want, findings[0].Problem)
	}
}

func TestJudgeBrokers(t *testing.T) {
	require.NotEmpty(t, judgeBrokers(2, nil).Problem)
	require.Empty(t, judgeBrokers(3, nil).Problem)
	require.Equal(t, "the brokers with these IDs are down or unreachable: 4", judgeBrokers(3, []int32{4}).Problem)
}

// TestCheckLanesOnOneBroker checks that lanes which share a broker are reported, with
// the command that corrects them.
func TestCheckLanesOnOneBroker(t *testing.T) {
	at := func(all ...[]int32) kadm.TopicDetail {
		d := kadm.TopicDetail{Partitions: kadm.PartitionDetails{}}
		for i, replicas := range all {
			d.Partitions[int32(i)] = kadm.PartitionDetail{Partition: int32(i), Replicas: replicas}
		}
		return d
	}
	require.Empty(t, checkLanes(at([]int32{1, 2}, []int32{3, 1}, []int32{2, 3})).Problem)
	require.Contains(t, checkLanes(at([]int32{1, 2}, []int32{3, 1})).Problem, "the same broker (1)")
	f := checkLanes(at([]int32{2, 3, 1}))
	require.Contains(t, f.Problem, "(1, 2, 3)")
	require.Contains(t, f.Remedy, "belfry topics resize members --partitions 3")
}

func TestCheckQueues(t *testing.T) {
	a := &Admin{names: topic.Names{Prefix: "b."}}
	offline := func(name string) kadm.TopicDetails {
		return kadm.TopicDetails{name: {Topic: name, Partitions: kadm.PartitionDetails{0: {Leader: -1}}}}
	}
	for _, name := range []string{"b.runs.web", "b.retries.web"} {
		found := a.checkQueues(offline(name), nil)
		require.Len(t, found, 1)
		require.Contains(t, found[0].Problem, "partition 0 of "+name+" has no leader")
	}
	require.Empty(t, a.checkQueues(offline("b.runs.web"), []string{"db"}))
	require.Empty(t, a.checkQueues(offline("other.runs.web"), nil))
}
