package ingest_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// TestDeletionsWhoseTombstonesAreGone starts a server whose history has two jobs and two locks. Of one job
// and one lock, Kafka has neither a record nor a tombstone.
func TestDeletionsWhoseTombstonesAreGone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var read []history.Record
	write := func(name, key string, value []byte, err error) {
		require.NoError(t, err)
		p := topic.Partition(key, 2)
		offset := w.broker.PartitionInfo(name, p).HighWatermark
		w.put(w.client, name, p, key, value)
		read = append(read, history.Record{Topic: name, Partition: p, Offset: offset, At: w.due, Key: []byte(key), Value: value})
	}
	define := func(name string) {
		value, err := topic.EncodeJob(topic.Job{Job: job.Job{Name: name, Cluster: "east", Action: job.Action{Command: []string{"true"}}}.WithDefaults()})
		write(w.names.Jobs(), name, value, err)
		value, err = topic.EncodeState(jobstate.JobState{Job: run.LockKey(name), Lock: &jobstate.LockState{Queue: []run.Ticket{{Job: name, Number: 1}}}})
		write(w.names.State(), run.LockKey(name), value, err)
	}
	define("deleted")
	for _, r := range read {
		require.NoError(t, w.broker.DeleteRecords(r.Topic, r.Partition, r.Offset+1))
	}
	define("kept")
	path := filepath.Join(t.TempDir(), "history.db")
	before, err := history.Open(t.Context(), history.Options{Path: path, Shards: 2})
	require.NoError(t, err)
	folded, err := before.Fold(t.Context(), read)
	require.NoError(t, err)
	require.Zero(t, folded.Unreadable)
	require.NoError(t, before.Close())

	s := w.serverAt(path)
	w.ready(s, ingest.Filter{})
	want := map[string]map[string]bool{w.names.Jobs(): {"kept": true}, w.names.State(): {run.LockKey("kept"): true}}
	require.Eventually(t, func() bool {
		keys, err := s.history.Keys(t.Context())
		return err == nil && cmp.Equal(want, keys)
	}, patience, 10*time.Millisecond)
}
