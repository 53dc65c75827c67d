package recovery_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// topicsOn returns the topics of an installation with one shard.
func topicsOn(t *testing.T, o kafka.Options) *scan.Topics {
	t.Helper()
	cl, err := o.Client()
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	topics := &scan.Topics{Kafka: o, Client: cl, Names: topic.Names{Prefix: "t."}, Shards: 1}
	_, err = topics.Admin().EnsureTopics(t.Context(), []string{"cluster-a"}, 1, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	return topics
}

func newKafka(t *testing.T) (*kfake.Cluster, *scan.Topics) {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c, topicsOn(t, kafka.Options{Brokers: c.ListenAddrs()})
}

// inFolder calls f with the topics in a data folder.
func inFolder(t *testing.T, dir string, f func(*scan.Topics)) {
	t.Helper()
	b, err := broker.Start(t.Context(), broker.Options{Dir: dir})
	require.NoError(t, err)
	defer func() { require.NoError(t, b.Close()) }()
	f(topicsOn(t, recovery.OptionsFor(b)))
}

// putJob writes the job "asked" with a state that has the runs.
func putJob(t *testing.T, to *scan.Topics, active ...jobstate.Active) {
	t.Helper()
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte("jobs: [{name: asked, command: \"true\"}]\n")}})
	require.NoError(t, err)
	definition, err := topic.EncodeJob(topic.Job{Job: set.Jobs[0]})
	require.NoError(t, err)
	state := jobstate.JobState{Job: "asked", Version: set.Jobs[0].Version(), Active: active}
	records := []*kgo.Record{{Topic: to.Names.Jobs(), Key: []byte("asked"), Value: definition}}
	o := recovery.ImportOptions{Kafka: to.Kafka, Names: to.Names, Shards: 1}
	require.NoError(t, recovery.Import(t.Context(), o, records, []jobstate.JobState{state}))
}

func stateOf(t *testing.T, topics *scan.Topics) jobstate.JobState {
	t.Helper()
	stored, err := states.Read(t.Context(), topics, "")
	require.NoError(t, err)
	return stored.Jobs["asked"]
}

func isPassive(t *testing.T, topics *scan.Topics) bool {
	t.Helper()
	passive, err := topics.Admin().Passive(t.Context())
	require.NoError(t, err)
	return passive
}

func TestInterruptedMoveContinues(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.EndTxn, kmsg.DeleteTopics} {
		t.Run(key.Name(), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			inFolder(t, dir, func(from *scan.Topics) {
				putJob(t, from)
				request, err := topic.EncodeRequest(run.Request{Type: run.RequestRun, ID: "1", Job: "asked", At: time.Now()})
				require.NoError(t, err)
				require.NoError(t, from.Client.ProduceSync(t.Context(), &kgo.Record{Topic: from.Names.Commands(), Key: []byte("asked"), Value: request}).FirstErr())
			})
			c, to := newKafka(t)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				interrupt()
				return nil, kerr.NetworkException, true
			})
			_, err := recovery.Move(ctx, dir, to, nil)
			require.ErrorContains(t, err, "Run this command again")
			require.True(t, isPassive(t, to))
			inFolder(t, dir, func(from *scan.Topics) { require.True(t, isPassive(t, from)) })

			_, other := newKafka(t)
			_, err = recovery.Move(t.Context(), dir, other, nil)
			require.ErrorContains(t, err, "already moved to another Kafka")
			_, err = recovery.Move(t.Context(), dir, to, nil)
			require.NoError(t, err)
			require.False(t, isPassive(t, to))
			state := stateOf(t, to)
			require.False(t, state.Paused)
			require.Len(t, state.Active, 1)
			require.Equal(t, run.StateWaiting, state.Active[0].State())
			inFolder(t, dir, func(from *scan.Topics) {
				require.True(t, isPassive(t, from))
				require.True(t, stateOf(t, from).Paused)
				require.Empty(t, stateOf(t, from).Active)
			})
			_, err = recovery.Restore(t.Context(), "any", dir, true)
			require.ErrorContains(t, err, "would run in both places")
		})
	}
}

func TestDeletionOfAWatchedJobMoves(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inFolder(t, dir, func(from *scan.Topics) {
		putJob(t, from)
		deleted := &kgo.Record{Topic: from.Names.Jobs(), Key: []byte("gone"), Headers: []kgo.RecordHeader{{Key: "overrides_digest", Value: []byte("1")}}}
		require.NoError(t, from.Client.ProduceSync(t.Context(), deleted).FirstErr())
	})
	_, to := newKafka(t)
	done, err := recovery.Move(t.Context(), dir, to, nil)
	require.NoError(t, err)
	require.Equal(t, 1, done.Jobs)
	overrides, err := edits.Overrides(t.Context(), to)
	require.NoError(t, err)
	require.Contains(t, overrides, "gone")
}

func TestRefusedMoveMarksNothing(t *testing.T) {
	now := time.Now().UTC()
	started := jobstate.Active{
		ID: run.NewID("asked", now, "1"), Due: now, NotBefore: now, Trigger: run.TriggerManual, Attempt: 1, Fence: 1,
		Phase: phase.Running, Cluster: "cluster-a", Holder: "up-cluster-a",
	}
	for want, active := range map[string][]jobstate.Active{"already has jobs": nil, "may be running": {started}} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			inFolder(t, dir, func(from *scan.Topics) { putJob(t, from, active...) })
			_, to := newKafka(t)
			if active == nil {
				putJob(t, to)
			}
			_, err := recovery.Move(t.Context(), dir, to, nil)
			require.ErrorContains(t, err, want)
			require.False(t, isPassive(t, to))
			inFolder(t, dir, func(from *scan.Topics) {
				require.False(t, isPassive(t, from))
				_, err := recovery.Move(t.Context(), dir, to, nil)
				require.ErrorIs(t, err, disk.ErrInUse)
			})
		})
	}
}

// TestMoveCopiesALongLedgerOnce interrupts the second transaction of a ledger whose beginning has expired.
func TestMoveCopiesALongLedgerOnce(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	dir, begin := t.TempDir(), time.Now().Add(-48*time.Hour).Truncate(time.Second).UTC()
	var want, got []string
	line := func(r *kgo.Record) string { return fmt.Sprint(r.Timestamp.Unix(), string(r.Value)) }
	inFolder(t, dir, func(from *scan.Topics) {
		name := from.Names.Events()
		var records []*kgo.Record
		for i := range 25_000 {
			records = append(records, &kgo.Record{Topic: name, Key: []byte("asked"), Value: fmt.Append(nil, i), Timestamp: begin.Add(time.Duration(i) * time.Second)})
			want = append(want, line(records[i]))
		}
		require.NoError(t, from.Client.ProduceSync(t.Context(), records[0]).FirstErr())
		require.NoError(t, from.Client.ProduceSync(t.Context(), records[1:]...).FirstErr())
		_, err := kadm.NewClient(from.Client).DeleteRecords(t.Context(), kadm.Offsets{name: {0: {Topic: name, At: 1}}})
		require.NoError(t, err)
		putJob(t, from)
	})
	c, to := newKafka(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	commits := 0
	c.ControlKey(kmsg.EndTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if commits++; commits == 1 {
			return nil, nil, false
		}
		interrupt()
		return nil, kerr.NetworkException, true
	})
	_, err := recovery.Move(ctx, dir, to, nil)
	require.ErrorContains(t, err, "Run this command again")
	_, err = recovery.Move(t.Context(), dir, to, nil)
	require.NoError(t, err)
	require.NoError(t, fetch.ReadAll(t.Context(), to.Kafka, to.Names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		got = append(got, line(r))
		return nil
	}))
	require.Equal(t, want[1:], got)
	stored, err := states.Read(t.Context(), to, "")
	require.NoError(t, err)
	require.Equal(t, run.Gaps{{To: begin.Add(time.Second), Reason: run.GapExpired}}, stored.Gaps[0])

	away := time.Now()
	inFolder(t, dir, func(from *scan.Topics) {
		require.NoError(t, recovery.NoteReturn(t.Context(), dir, from))
		current, err := states.Read(t.Context(), from, "")
		require.NoError(t, err)
		require.Equal(t, run.ReasonMoved, current.Gaps[0].At(away).Reason)
	})
}
