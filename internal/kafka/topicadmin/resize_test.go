package topicadmin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestGrowQueueLeavesManualSizesAlone(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		admin := topicadmin.NewAdmin(kafkatest.Client(t, o), names)
		create := func(cluster string, partitions int32) {
			_, err := admin.EnsureTopics(kafkatest.Limited(t), []string{cluster}, 1, topicadmin.EnsureOptions{QueuePartitions: partitions})
			require.NoError(t, err)
		}
		grow := func(queue string, n int32, want bool, wantErr error) {
			t.Helper()
			grown, err := admin.GrowQueue(kafkatest.Limited(t), queue, n)
			require.ErrorIs(t, err, wantErr, queue)
			require.Equal(t, want, grown, queue)
		}
		create("default", 0)
		grow(names.Runs("default"), 3, false, nil)
		grow(names.Runs("default"), 4, true, nil)
		grow(names.Runs("default"), 4, false, nil)
		grow(names.Runs("default"), 6, true, nil)
		require.NoError(t, admin.Resize(kafkatest.Limited(t), "runs.default", 7))
		grow(names.Runs("default"), 8, false, topicadmin.ErrManualSize)
		grow(names.Retries("default"), 8, true, nil)

		for cluster, partitions := range map[string]int32{"one": 1, "three": topic.DefaultQueuePartitions} {
			create(cluster, partitions)
			grow(names.Runs(cluster), 4, false, topicadmin.ErrManualSize)
			grow(names.Retries(cluster), 4, false, topicadmin.ErrManualSize)
		}
	})
}
