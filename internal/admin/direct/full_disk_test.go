package direct_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// fillDisk lets a broker answer as the embedded one does while its disk is full.
func fillDisk(broker *kfake.Cluster, full *atomic.Bool) {
	broker.ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		resp := request.ResponseKind().(*kmsg.ProduceResponse)
		for _, t := range request.(*kmsg.ProduceRequest).Topics {
			refused := kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				answer := kmsg.NewProduceResponseTopicPartition()
				answer.Partition, answer.ErrorCode = p.Partition, kerr.KafkaStorageError.Code
				refused.Partitions = append(refused.Partitions, answer)
			}
			resp.Topics = append(resp.Topics, refused)
		}
		return resp, nil, full.Load()
	})
	broker.ControlKey(kmsg.DescribeLogDirs.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		resp := request.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		resp.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/data", TotalBytes: 1 << 30}}
		return resp, nil, full.Load()
	})
}

func TestChangesFailOnAFullDisk(t *testing.T) {
	j := job.Job{Name: "a", Cluster: "cluster-a", Action: job.Action{Command: []string{"true"}}}.WithDefaults()
	for name, change := range map[string]func(*testing.T, admin.Writer) error{
		"request": func(t *testing.T, w admin.Writer) error {
			_, err := w.Trigger(t.Context(), "a", requests.RunOptions{})
			return err
		},
		"edit": func(t *testing.T, w admin.Writer) error { return w.DeleteJob(t.Context(), "a", edits.AnyVersion, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			broker, err := kfake.NewCluster(kfake.NumBrokers(1))
			require.NoError(t, err)
			t.Cleanup(broker.Close)
			var full atomic.Bool
			fillDisk(broker, &full)
			topics := &scan.Topics{Kafka: kafka.Options{Brokers: broker.ListenAddrs()}, Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 1}
			topics.Client, err = topics.Kafka.Client()
			require.NoError(t, err)
			t.Cleanup(topics.Close)
			brokers := topicadmin.NewAdmin(topics.Client, topics.Names)
			_, err = brokers.EnsureTopics(t.Context(), nil, 1, topicadmin.EnsureOptions{})
			require.NoError(t, err)
			w := direct.NewWriters(direct.WriterOptions{Topics: topics}).As(access.Principal{Name: "alice", Role: access.Admin, Via: access.CLI})
			_, err = w.PutJob(t.Context(), j, edits.NoVersion)
			require.NoError(t, err)

			full.Store(true)
			require.ErrorContains(t, change(t, w), "the disk of broker 0 is full")
			findings, err := brokers.Blockers(t.Context())
			require.NoError(t, err)
			require.Contains(t, findings[0].Problem, "the disk of broker 0 is full")

			full.Store(false)
			require.NoError(t, change(t, w), "the failed change has left nothing behind")
			findings, err = brokers.Blockers(t.Context())
			require.NoError(t, err)
			require.Empty(t, findings[0].Problem)
		})
	}
}
