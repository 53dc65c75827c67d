package broker

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// syncedCopy has what a power cut leaves of a data folder: a copy from the start, and each file as it was last synced.
type syncedCopy struct {
	dir, left string

	mu     sync.Mutex
	synced []string
	broken bool
}

// startOnDisk starts a broker without checkpoints. Records with the value "durable" are durable.
func startOnDisk(t *testing.T) (*Broker, *kgo.Client, *syncedCopy) {
	t.Helper()
	d := &syncedCopy{dir: t.TempDir()}
	b := start(t, Options{
		Dir: d.dir, syncFile: d.sync, Bulk: func(topic string) bool { return topic == "output" },
		Durable: func(w Write) bool {
			return slices.ContainsFunc(slices.Collect(w.Values), func(v []byte) bool { return string(v) == "durable" })
		},
	})
	b.stop()
	b.done.Wait()
	cl := client(t, b)
	for _, name := range []string{"state", "y", "output"} {
		create(t, cl, name, 1, nil)
	}
	d.left = image(t, d.dir)
	return b, cl, d
}

func (d *syncedCopy) sync(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.broken {
		return &os.PathError{Op: "open", Path: path, Err: syscall.EMFILE}
	}
	name := strings.TrimPrefix(path, d.dir)
	d.synced = append(d.synced, name)
	if info, err := os.Stat(path); err != nil || info.IsDir() {
		return err
	}
	content, err := os.ReadFile(path)
	copied := filepath.Join(d.left, name)
	return errors.Join(err, os.MkdirAll(filepath.Dir(copied), 0o700), os.WriteFile(copied, content, 0o600))
}

// takeSynced returns the paths that were synced since the last call.
func (d *syncedCopy) takeSynced() (names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	names, d.synced = d.synced, nil
	return names
}

func (d *syncedCopy) setBroken(broken bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = broken
}

func TestPowerCutKeepsDurableWriteAndAllBeforeIt(t *testing.T) {
	b, cl, d := startOnDisk(t)
	transact(t, b, kgo.TryCommit, "a=committed")
	transact(t, b, kgo.TryAbort, "b=aborted")
	produce(t, cl, "output", "a=bulk")
	require.Empty(t, d.takeSynced(), "no write was durable")

	produce(t, cl, "y", "a=durable")
	produce(t, cl, "y", "b=later")

	after := start(t, Options{Dir: d.left})
	require.Equal(t, []string{"0:a=committed"}, contents(t, after, "state"))
	require.Equal(t, []string{"0:a=durable"}, contents(t, after, "y"))
	require.Empty(t, contents(t, after, "output"))
}

func TestPowerCutKeepsCommitOfDurableTransaction(t *testing.T) {
	b, _, d := startOnDisk(t)
	transact(t, b, kgo.TryCommit, "a=durable")
	transact(t, b, kgo.TryCommit, "b=later")

	require.Equal(t, []string{"0:a=durable"}, contents(t, start(t, Options{Dir: d.left}), "state"))
}

func TestSyncCoversOnlyWhatHasChanged(t *testing.T) {
	b, cl, d := startOnDisk(t)
	produce(t, cl, "state", "a=1")
	produce(t, cl, "y", "a=durable")
	require.Subset(t, d.takeSynced(), []string{"/kafka", "/kafka/partitions", "/kafka/partitions/state-0", "/kafka/partitions/state-0/0.dat"})

	produce(t, cl, "y", "b=durable")
	require.Equal(t, []string{"/kafka/partitions/y-0/0.dat"}, d.takeSynced())

	produce(t, cl, "y", "c=1")
	b.roll(1)
	produce(t, cl, "y", "d=durable")
	require.Equal(t, []string{"/kafka/partitions/y-0/0.dat", "/kafka/partitions/y-0/3.dat", "/kafka/partitions/y-0"}, d.takeSynced())
}

func TestDurableWriteWaitsWhileDescriptorsAreShort(t *testing.T) {
	b, cl, d := startOnDisk(t)
	d.setBroken(true)
	acked := make(chan error, 1)
	cl.Produce(limited(t), &kgo.Record{Topic: "y", Key: []byte("a"), Value: []byte("durable")}, func(_ *kgo.Record, err error) { acked <- err })
	eventually(t, "the broker reports the failure", func() bool {
		_, failing := b.WriteFailures()
		return !failing.IsZero()
	})
	produce(t, client(t, b), "state", "a=1")
	require.Empty(t, acked)

	d.setBroken(false)
	require.NoError(t, <-acked)
	_, failing := b.WriteFailures()
	require.Zero(t, failing)
	require.Equal(t, []string{"0:a=durable"}, contents(t, start(t, Options{Dir: d.left}), "y"))
}

func TestStartSparesTopicsThatExpireLater(t *testing.T) {
	b, cl := startIdle(t)
	for _, name := range []string{"members", "x"} {
		create(t, cl, name, 1, map[string]string{"retention.ms": "86400000"})
		for _, key := range []string{"worker", "scheduler"} {
			old := &kgo.Record{Topic: name, Key: []byte(key), Value: []byte("1"), Timestamp: time.Now().Add(-48 * time.Hour)}
			require.NoError(t, cl.ProduceSync(limited(t), old).FirstErr())
		}
	}

	after := start(t, Options{Dir: image(t, b.o.Dir), ExpireLater: []string{"members"}})
	eventually(t, "other topics expire at the start", func() bool { return after.cluster.PartitionInfo("x", 0).LogStartOffset == 2 })
	after.stop()
	after.done.Wait()
	require.Equal(t, []string{"0:worker=1", "1:scheduler=1"}, contents(t, after, "members"))
}

func TestResultIsSyncedSoon(t *testing.T) {
	var synced sync.Map
	b := start(t, Options{Dir: t.TempDir(), SyncSoon: func(Write) bool { return true }, syncFile: func(path string) error {
		synced.Store(filepath.Base(path), true)
		return nil
	}})
	create(t, client(t, b), "state", 1, nil)
	transact(t, b, kgo.TryCommit, "a=1")
	eventually(t, "the segment is synced", func() bool {
		_, found := synced.Load("0.dat")
		return found
	})
}

func TestHostLearnsOnlyWhatIsOnDisk(t *testing.T) {
	b, cl, d := startOnDisk(t)
	produceTo := func(name string) kmsg.Request {
		return &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: name}}}
	}
	for _, req := range []kmsg.Request{
		produceTo("y"), &kmsg.FetchRequest{}, &kmsg.ListOffsetsRequest{}, &kmsg.OffsetFetchRequest{}, &kmsg.InitProducerIDRequest{}, &kmsg.EndTxnRequest{},
	} {
		require.Nil(t, b.durability.hold(req, false))
		wait := b.durability.hold(req, true)
		produce(t, cl, "state", "a=1")
		require.NoError(t, wait())
		require.Contains(t, d.takeSynced(), "/kafka/partitions/state-0/0.dat", "%T", req)
	}
	require.Nil(t, b.durability.hold(produceTo("output"), true))
}
