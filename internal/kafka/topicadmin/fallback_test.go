package topicadmin_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// service is three in-process brokers with a policy for new topics.
type service struct {
	*kfake.Cluster
	t        *testing.T
	admin    *topicadmin.Admin
	adm      *kadm.Client
	warnings []string
}

// newService starts a service that refuses the topics for which refuses returns true.
func newService(t *testing.T, refuses func(replicas int, config map[string]string) bool) *service {
	t.Helper()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	names := topic.Names{Prefix: "b."}
	for _, s := range topic.Settings(names, []string{"a"}, 1, 3) {
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Topic: s.Name, Err: kerr.PolicyViolation, Count: -1, When: func(req kmsg.Request) bool {
			return slices.ContainsFunc(req.(*kmsg.CreateTopicsRequest).Topics, func(asked kmsg.CreateTopicsRequestTopic) bool {
				replicas, config := int(asked.ReplicationFactor), map[string]string{}
				for _, lane := range asked.ReplicaAssignment {
					replicas = len(lane.Replicas)
				}
				for _, c := range asked.Configs {
					config[c.Name] = *c.Value
				}
				return asked.Topic == s.Name && refuses(replicas, config)
			})
		}})
	}
	cl := kafkatest.Client(t, kafka.Options{Brokers: c.ListenAddrs()})
	return &service{Cluster: c, t: t, admin: topicadmin.NewAdmin(cl, names), adm: kadm.NewClient(cl)}
}

func anything(int, map[string]string) bool { return false }

func (s *service) warn(text string) { s.warnings = append(s.warnings, text) }

func (s *service) ensure(o topicadmin.EnsureOptions) ([]string, error) {
	o.Warn = s.warn
	return s.admin.EnsureTopics(kafkatest.Limited(s.t), []string{"a"}, 2, o)
}

// describe returns the replicas of a topic, and the settings that it was created with.
func (s *service) describe(name string) (int, map[string]string) {
	details, err := s.adm.ListTopics(kafkatest.Limited(s.t), name)
	require.NoError(s.t, err)
	configs, err := s.adm.DescribeTopicConfigs(kafkatest.Limited(s.t), name)
	require.NoError(s.t, err)
	own := map[string]string{}
	for _, c := range configs[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			own[c.Key] = c.MaybeValue()
		}
	}
	return details[name].Partitions.NumReplicas(), own
}

func TestEnsureTopicsDropsOnlyWhatIsRefused(t *testing.T) {
	s := newService(t, func(replicas int, config map[string]string) bool {
		return replicas != 3 || config["segment.bytes"] == "16777216" || config[topic.UncleanLeader] != ""
	})
	created, err := s.ensure(topicadmin.EnsureOptions{})
	require.NoError(t, err)
	require.Len(t, created, 14)
	for _, want := range topic.Settings(topic.Names{Prefix: "b."}, []string{"a"}, 2, 3) {
		delete(want.Config, topic.UncleanLeader)
		if want.Name == "b.members" || want.Name == "b.control" {
			delete(want.Config, "segment.bytes")
			want.Config[topic.MinInSync] = "2"
		}
		replicas, config := s.describe(want.Name)
		require.Equal(t, 3, replicas, want.Name)
		require.Equal(t, want.Config, config, want.Name)
	}
	require.Len(t, s.warnings, 3)
	all := strings.Join(s.warnings, "\n")
	require.Contains(t, all, "Kafka refuses unclean.leader.election.enable=false for b.access, b.audit and 12 more: the brokers' default applies")
	require.Contains(t, all, "Kafka refuses segment.bytes=16777216 for b.control, b.members: Kafka compacts later")
	require.Contains(t, all, "Kafka refuses replica placement for b.members: Kafka places the replicas, and a failing broker can stall all heartbeats")
}

// TestLanesOfTwoReplicasNeedMinInSync checks the service that would take two replicas,
// but keeps its own min.insync.replicas. One dead broker would close those lanes.
func TestLanesOfTwoReplicasNeedMinInSync(t *testing.T) {
	s := newService(t, func(_ int, config map[string]string) bool { return config[topic.MinInSync] != "" })
	_, err := s.ensure(topicadmin.EnsureOptions{})
	require.NoError(t, err)
	replicas, config := s.describe("b.members")
	require.Equal(t, 3, replicas)
	require.NotContains(t, config, topic.MinInSync)
	require.Contains(t, config, "segment.ms")
}

func TestEnsureTopicsWithOnlyOneCleanupPolicy(t *testing.T) {
	s := newService(t, func(_ int, config map[string]string) bool { return config[topic.CleanupPolicy] == "compact,delete" })
	_, err := s.ensure(topicadmin.EnsureOptions{})
	require.NoError(t, err)
	replicas, config := s.describe("b.members")
	require.Equal(t, 2, replicas)
	require.Equal(t, "delete", config[topic.CleanupPolicy])
	require.NoError(t, s.admin.CheckSettings(kafkatest.Limited(t), []string{"a"}, s.warn))
	require.Len(t, s.warnings, 1)
}

func TestEnsureTopicsNeverGivesUpCompaction(t *testing.T) {
	s := newService(t, func(_ int, config map[string]string) bool { return config[topic.CleanupPolicy] == "compact" })
	created, err := s.ensure(topicadmin.EnsureOptions{})
	require.ErrorIs(t, err, kerr.PolicyViolation)
	require.ErrorContains(t, err, "Kafka refuses topic b.jobs even with only what Belfry needs (partitions: 2, replicas: 3, cleanup.policy=compact)")
	require.NotContains(t, created, "b.jobs")
}

func TestReplicationAppliesToMembers(t *testing.T) {
	for _, c := range []struct {
		o         topicadmin.EnsureOptions
		replicas  int
		minInSync string
	}{
		{topicadmin.EnsureOptions{Replication: 3}, 3, "2"},
		{topicadmin.EnsureOptions{Replication: 3, PlaceLanes: true}, 2, "1"},
		{topicadmin.EnsureOptions{Replication: 1}, 1, "1"},
	} {
		s := newService(t, anything)
		_, err := s.ensure(c.o)
		require.NoError(t, err)
		replicas, config := s.describe("b.members")
		require.Equal(t, c.replicas, replicas)
		require.Equal(t, c.minInSync, config[topic.MinInSync])
		replicas, _ = s.describe("b.jobs")
		require.EqualValues(t, c.o.Replication, replicas)
	}
}

func TestEnsureTopicsNamesMissingRights(t *testing.T) {
	s := newService(t, anything)
	denied := s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	_, err := s.ensure(topicadmin.EnsureOptions{})
	require.Equal(t, kafka.ClassAuthorization, kafka.Classify(err))
	require.ErrorContains(t, err, "creating b.jobs, b.commands and 12 more")
	require.ErrorContains(t, err, "grant this user Create on the topics, or give an administrator the commands that `belfry topics plan` prints")

	denied.Remove()
	_, err = s.ensure(topicadmin.EnsureOptions{})
	require.NoError(t, err)
	s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "b.access", Err: kerr.TopicAuthorizationFailed, Count: -1})
	_, err = s.ensure(topicadmin.EnsureOptions{})
	require.ErrorContains(t, err, "grant this user Describe and Create")
	_, err = s.ensure(topicadmin.EnsureOptions{SkipHidden: true})
	require.NoError(t, err)
}

func TestCheckSettingsOfAnAdministratorsTopics(t *testing.T) {
	s := newService(t, anything)
	require.NoError(t, s.CreateTopic("b.jobs", 2, map[string]string{topic.MinInSync: "2"}))
	_, err := s.ensure(topicadmin.EnsureOptions{})
	require.NoError(t, err)
	err = s.admin.CheckSettings(kafkatest.Limited(t), []string{"a"}, s.warn)
	require.ErrorIs(t, err, topicadmin.ErrCleanupPolicy)
	require.ErrorContains(t, err, "of b.jobs;")
	require.Equal(t, []string{"settings of b.jobs: cleanup.policy is delete, not compact. " +
		"To fix it: kafka-configs.sh --alter --entity-type topics --entity-name b.jobs --add-config cleanup.policy=compact"}, s.warnings)
}

func TestPlanTopicsListsWhatIsMissing(t *testing.T) {
	s := newService(t, anything)
	require.NoError(t, s.CreateTopic("b.jobs", 5, nil))
	commands := func(minimal bool) (all []string) {
		topics, err := s.admin.PlanTopics(kafkatest.Limited(t), []string{"a"}, 0, topicadmin.EnsureOptions{}, minimal)
		require.NoError(t, err)
		for _, one := range topics {
			all = append(all, one.Command())
		}
		require.Len(t, all, 13)
		return all
	}
	const create = "kafka-topics.sh --create --if-not-exists --topic "
	require.Contains(t, commands(false)[3], create+"b.members --replica-assignment 0:1,2:0,1:2 --config")
	require.Equal(t, create+`b.state --partitions 5 --replication-factor 3 --config cleanup.policy=compact "$@"`, commands(true)[2])
	require.Equal(t, create+`b.members --partitions 3 --replication-factor 3 --config cleanup.policy=compact,delete --config retention.ms=86400000 "$@"`, commands(true)[3])
	_, err := s.admin.PlanTopics(kafkatest.Limited(t), []string{"a b"}, 0, topicadmin.EnsureOptions{}, false)
	require.ErrorContains(t, err, `"b.runs.a b" cannot be a topic's name`)
}
