package recovery

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// withFolder starts the embedded broker on a data folder, calls use, and stops it.
func withFolder(t *testing.T, dir string, use func(*kgo.Client)) {
	t.Helper()
	b, err := broker.Start(t.Context(), broker.Options{Dir: dir})
	require.NoError(t, err)
	defer func() { require.NoError(t, b.Close()) }()
	cl, err := OptionsFor(b).Client()
	require.NoError(t, err)
	defer cl.Close()
	use(cl)
}

// folderWithTombstones returns the data folder of an installation with a tombstone in each of the topics.
func folderWithTombstones(t *testing.T, names topic.Names, topics ...string) string {
	t.Helper()
	dir := t.TempDir()
	withFolder(t, dir, func(cl *kgo.Client) {
		_, err := topicadmin.NewAdmin(cl, names).EnsureTopics(t.Context(), []string{"a"}, topic.DefaultShards, topicadmin.EnsureOptions{})
		require.NoError(t, err)
		for _, name := range topics {
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: name, Key: []byte("key")}).FirstErr())
		}
	})
	return dir
}

// Without a reset, a run whose records are lost would run again. A needless one skips due times.
func TestSalvageResetsOnlyIfRunsAreInDoubt(t *testing.T) {
	names := topic.Names{Prefix: "mine."}
	for damaged, wantReset := range map[string]bool{
		names.State(): true, names.Runs("a"): true, names.Retries("a"): true, names.Control(): true,
		names.Audit(): false, names.Notices(): false,
	} {
		t.Run(damaged, func(t *testing.T) {
			t.Parallel()
			dir := folderWithTombstones(t, names, damaged)
			require.NoError(t, os.Truncate(filepath.Join(dir, "kafka", "partitions", damaged+"-0", "0.dat"), 10))

			salvaged, err := Salvage(t.Context(), dir)

			require.NoError(t, err)
			require.NotEmpty(t, salvaged.Damage)
			require.Equal(t, wantReset, !salvaged.ResetAt.IsZero())
		})
	}
}

// With the broker's defaults, the jobs would expire, and most of them would be looked up in the wrong partition.
func TestSalvageRestoresTheSettingsOfTopics(t *testing.T) {
	t.Parallel()
	names := topic.Names{Prefix: "mine."}
	dir := folderWithTombstones(t, names, names.Jobs(), names.State(), names.Members())
	require.NoError(t, os.Remove(filepath.Join(dir, "kafka", "topics.json")))
	require.NoError(t, os.Remove(filepath.Join(dir, "kafka", "belfry-checkpoint")))

	_, err := Salvage(t.Context(), dir)

	require.NoError(t, err)
	withFolder(t, dir, func(cl *kgo.Client) {
		topics, err := kadm.NewClient(cl).ListTopics(t.Context())
		require.NoError(t, err)
		require.Len(t, topics[names.Jobs()].Partitions, int(topic.DefaultShards))
		configs, err := kadm.NewClient(cl).DescribeTopicConfigs(t.Context(), names.Jobs())
		require.NoError(t, err)
		settings := map[string]string{}
		for _, c := range configs[0].Configs {
			settings[c.Key] = c.MaybeValue()
		}
		require.Equal(t, "compact", settings["cleanup.policy"])
	})
}
