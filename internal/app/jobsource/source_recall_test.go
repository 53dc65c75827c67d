package jobsource

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestSourceWarnsOfAnEditThatNoSchedulerConfirms(t *testing.T) {
	f := newFolder(t)
	var log strings.Builder
	f.source.log = slog.New(slog.NewTextHandler(&log, nil))
	f.write("a.yaml", "jobs: [{name: a, schedule: '* * * * * *', seconds: true, command: old}]")
	old := current(t, f.topics)["a"].Job
	value, err := topic.EncodeState(jobstate.JobState{Job: "a", Version: old.Version()})
	require.NoError(t, err)
	state := &kgo.Record{Topic: f.topics.Names.State(), Partition: topic.Partition("a", f.topics.Shards), Key: []byte("a"), Value: value}
	require.NoError(t, f.topics.Client.ProduceSync(t.Context(), state).FirstErr())

	f.write("a.yaml", "jobs: [{name: a, schedule: '* * * * * *', seconds: true, command: new}]")
	f.source.recalls.Wait()
	require.Contains(t, log.String(), "of a may still start with the old settings")
}
