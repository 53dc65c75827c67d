package broker

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// startWithCommit starts a broker on which transaction 1 is synced.
func startWithCommit(t *testing.T) (*Broker, *kgo.Client) {
	t.Helper()
	b, cl, _ := startOnDisk(t)
	create(t, cl, "in", 1, nil)
	create(t, cl, "out", 2, nil)
	commit(t, b, 1)
	produce(t, cl, "y", "a=durable")
	return b, cl
}

// takeFrom replaces a file or a partition of the data folder dir by that of another.
func takeFrom(t *testing.T, other, dir, name string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(filepath.Join(disk.DataIn(dir), name)))
	require.NoError(t, os.Rename(filepath.Join(disk.DataIn(image(t, other)), name), filepath.Join(disk.DataIn(dir), name)))
}

// After the last sync, each file keeps what it had at a moment of its own.
func TestPowerCutKeepsWholeTransactions(t *testing.T) {
	b, cl := startWithCommit(t)
	producer, err := txn.NewClient(options(b), "shard")
	require.NoError(t, err)
	defer producer.Close()
	moments := []string{image(t, b.o.Dir)}
	for n := 2; n <= 4; n++ {
		produce(t, cl, "y", fmt.Sprint("input=", n))
		fill(t, producer, n)
		moments = append(moments, image(t, b.o.Dir))
		require.NoError(t, producer.EndTransaction(limited(t), kgo.TryCommit))
		moments = append(moments, image(t, b.o.Dir))
		b.roll(1)
	}

	seeds := uint64(60)
	if testing.Short() {
		seeds = 10
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			oldest := random.IntN(len(moments))
			dir := image(t, moments[0])
			for _, name := range []string{"partitions/out-0", "partitions/out-1", "partitions/y-0", disk.GroupsFile, disk.ProducersFile, repair.JournalFile, repair.CommitLogFile} {
				takeFrom(t, moments[oldest+random.IntN(len(moments)-oldest)], dir, name)
			}
			if seed%2 == 1 { // the first start is interrupted
				found, err := repair.Inspect(dir, "", nil)
				require.NoError(t, err)
				_, err = repair.Run(found, time.Now())
				require.NoError(t, err)
			}

			after := start(t, Options{Dir: dir})

			kept := int(offsetOf(t, after))
			require.GreaterOrEqual(t, kept, 1+oldest/2, "what all files have is kept")
			require.Equal(t, []string{"1", "2", "3", "4"}[:kept], valuesOf(t, after, 0))
			require.Equal(t, []string{"1", "2", "3", "4"}[:kept], valuesOf(t, after, 1))
			require.GreaterOrEqual(t, len(contents(t, after, "y")), kept, "no transaction outlives its input")
		})
	}
}

func TestCrashIsNotTakenForPowerCut(t *testing.T) {
	for name, change := range map[string]func(t *testing.T, b *Broker, cl *kgo.Client){
		"a topic is created again": func(t *testing.T, _ *Broker, cl *kgo.Client) {
			_, err := kadm.NewClient(cl).DeleteTopic(limited(t), "y")
			require.NoError(t, err)
			create(t, cl, "y", 1, nil)
		},
		"all records of a topic are deleted": func(t *testing.T, _ *Broker, cl *kgo.Client) {
			_, err := kadm.NewClient(cl).DeleteRecords(limited(t), kadm.OffsetsList{{Topic: "y", At: 1}}.Offsets())
			require.NoError(t, err)
		},
		"an offset is committed without a transaction": func(t *testing.T, _ *Broker, cl *kgo.Client) {
			require.NoError(t, kadm.NewClient(cl).CommitAllOffsets(limited(t), "group", kadm.OffsetsList{{Topic: "in", At: 7}}.Offsets()))
		},
		"a transaction only has an offset": func(t *testing.T, b *Broker, _ *kgo.Client) {
			producer, err := txn.NewClient(options(b), "shard")
			require.NoError(t, err)
			defer producer.Close()
			require.NoError(t, commitOffset(limited(t), producer, 7))
			end := kmsg.NewPtrEndTxnRequest()
			end.TransactionalID, end.Commit = "shard", true
			end.ProducerID, end.ProducerEpoch, err = producer.ProducerID(limited(t))
			require.NoError(t, err)
			_, err = end.RequestWith(limited(t), producer)
			require.NoError(t, err)
			require.EqualValues(t, 7, offsetOf(t, b))
		},
		"the commit log has lost entries from before the checkpoint": func(t *testing.T, b *Broker, _ *kgo.Client) {
			size := b.commits.CurrentEnd().Size
			commit(t, b, 3)
			b.checkpoint()
			require.NoError(t, os.Truncate(b.commits.Path, size))
		},
		"the commit log has lost entries from before a durable write": func(t *testing.T, b *Broker, cl *kgo.Client) {
			size := b.commits.CurrentEnd().Size
			commit(t, b, 3)
			produce(t, cl, "y", "b=durable")
			require.NoError(t, os.Truncate(b.commits.Path, size))
		},
		"a release without checkpoints has committed, and was killed after a restart": func(t *testing.T, b *Broker, _ *kgo.Client) {
			size := b.commits.CurrentEnd().Size
			commit(t, b, 3)
			require.NoError(t, os.Truncate(b.commits.Path, size))
			require.NoError(t, os.Truncate(repair.JournalPath(b.data()), 0))
		},
		"a release without the commit log has used the folder": func(t *testing.T, b *Broker, _ *kgo.Client) {
			size := b.commits.CurrentEnd().Size
			theirs := *b.lastCheckpoint.Load()
			theirs.CommitLog = false
			require.NoError(t, disk.WriteEntry(filepath.Join(b.data(), disk.CheckpointFile), theirs))
			commit(t, b, 3)
			require.NoError(t, os.Truncate(b.commits.Path, size))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, cl := startWithCommit(t)
			commit(t, b, 2)
			change(t, b, cl)

			after := start(t, Options{Dir: image(t, b.o.Dir)})

			require.Equal(t, valuesOf(t, b, 0), valuesOf(t, after, 0))
			require.Equal(t, offsetOf(t, b), offsetOf(t, after))
		})
	}
}

func TestLostOutputUndoesNoCommit(t *testing.T) {
	b, cl, d := startOnDisk(t)
	produce(t, cl, "output", "a=bulk")
	transact(t, b, kgo.TryCommit, "a=durable")

	require.Equal(t, []string{"0:a=durable"}, contents(t, start(t, Options{Dir: d.left}), "state"))
}

func TestShortenedCommitLogKeepsLaterEntries(t *testing.T) {
	b, _ := startWithCommit(t)
	commit(t, b, 2)
	synced := b.commits.CurrentEnd()
	commit(t, b, 3)
	require.NoError(t, b.commits.Shorten(synced, disk.SyncPath))
	before := image(t, b.o.Dir)
	commit(t, b, 4)
	dir := image(t, b.o.Dir)
	takeFrom(t, before, dir, "partitions/out-1")

	entries, _, err := disk.ReadStateLog(b.commits.Path)
	require.NoError(t, err)
	require.Len(t, entries, 3)
	require.Equal(t, []string{"1", "2", "3"}, valuesOf(t, start(t, Options{Dir: dir}), 0))
}
