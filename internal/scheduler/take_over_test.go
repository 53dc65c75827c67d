package scheduler_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// ask sends a request to run a job, and returns the ID of its run.
func (w *world) ask(id, name string) run.ID {
	w.t.Helper()
	return run.NewID(name, w.steer(run.RequestRun, id, name), id)
}

// steer sends a request, and returns its time.
func (w *world) steer(what run.RequestType, id, name string) time.Time {
	w.t.Helper()
	r := run.Request{Type: what, ID: id, Job: name, At: time.Now().UTC()}
	value, err := topic.EncodeRequest(r)
	require.NoError(w.t, err)
	w.produce(w.names.Commands(), name, value)
	return r.At
}

// answered waits until the ledger says that the run was skipped.
func (w *world) answered(id run.ID) {
	w.t.Helper()
	require.Eventually(w.t, func() bool {
		found := false
		require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.kafka, w.names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			ev, err := topic.DecodeEvent(r.Value)
			found = found || ev.Run == id && ev.Type == run.EventSkipped
			return err
		}))
		return found
	}, time.Minute, 10*time.Millisecond)
}

// TestWithoutItsRecordAShardActsOnWhatFollows loses the record of a shard, so
// that it is unknown which commands were handled. The shard must ignore the
// existing commands and handle later ones. The first command is for a job that
// did not exist yet, so no state contains it.
func TestWithoutItsRecordAShardActsOnWhatFollows(t *testing.T) {
	conform(t, func(w *world) {
		w.follow()
		stop := w.start("one")
		w.answered(w.ask("early", "asked"))
		w.define("asked", "")
		second := w.ask("second", "asked")
		require.Equal(t, second, w.receive("asked", 1)[0].ID)
		stop()
		w.produceTo(w.names.State(), topic.Partition("asked", shards), topic.ShardKey, nil)
		w.start("two")
		third := w.ask("third", "asked")
		require.Equal(t, third, w.receive("asked", 1)[0].ID)
	})
}

// TestAJobPausedWhileNobodySchedules checks that the due times of that time are not caught up.
func TestAJobPausedWhileNobodySchedules(t *testing.T) {
	conform(t, func(w *world) {
		w.follow()
		stop := w.start("one")
		w.apply("ticking")
		w.receive("ticking", 3)
		stop()
		paused := w.steer(run.RequestPause, "pause", "ticking")
		<-time.After(6 * time.Second) // longer than the lead
		w.start("two")
		resumed := w.steer(run.RequestResume, "resume", "ticking")
		var next run.Run
		for next.StagedAt.Before(paused) { // by the first scheduler
			next = w.receive("ticking", 1)[0]
		}
		require.WithinRange(w.t, next.Due, resumed.Add(-time.Second), resumed.Add(time.Minute))
	})
}

// TestALogThatWasCut begins with a shard whose last owner had read more than the
// log now has, as after a power cut. Requests that were carried out are not
// repeated, and later ones count, also for the next owner.
func TestALogThatWasCut(t *testing.T) {
	conform(t, func(w *world) {
		w.follow()
		w.define("asked", "")
		w.ask("carried out", "asked")
		const beyond = 1000
		p := topic.Partition("asked", shards)
		value, err := topic.EncodeShard(topic.ShardRecord{
			Shard: p, Owner: "gone", Incarnation: 1, At: time.Now().UTC(), Jobs: beyond, Commands: beyond, Events: beyond, Replay: beyond,
		})
		require.NoError(t, err)
		tx, err := txn.NewClient(w.kafka, w.names.State()+".gone") // as an owner does; anything else is a copy
		require.NoError(t, err)
		t.Cleanup(tx.Close)
		require.NoError(t, tx.BeginTransaction())
		require.NoError(t, tx.ProduceSync(t.Context(), &kgo.Record{Topic: w.names.State(), Partition: p, Key: []byte(topic.ShardKey), Value: value}).FirstErr())
		require.NoError(t, tx.EndTransaction(t.Context(), kgo.TryCommit))
		stop := w.start("one")
		first := w.ask("first", "asked")
		require.Equal(t, first, w.receive("asked", 1)[0].ID)
		stop()
		second := w.ask("second", "asked") // nobody owns the shard
		w.start("two")
		require.Equal(t, second, w.receive("asked", 1)[0].ID)
	})
}
