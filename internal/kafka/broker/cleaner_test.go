package broker

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// startIdle starts a broker in a new folder. Only the test writes checkpoints and expires records.
func startIdle(t testing.TB) (*Broker, *kgo.Client) {
	t.Helper()
	b := start(t, Options{Dir: t.TempDir()})
	b.stop()
	b.done.Wait()
	return b, client(t, b)
}

func cleanerOf(b *Broker, p Positions) *cleaner {
	return &cleaner{b: b, CleanerOptions: CleanerOptions{Positions: func(context.Context) (Positions, error) { return p, nil }}}
}

// cleanNow does a round in which all segments are old enough and on disk.
func cleanNow(t *testing.T, b *Broker, p Positions) {
	t.Helper()
	require.NoError(t, b.writeCheckpoint())
	require.NoError(t, cleanerOf(b, p).clean(t.Context(), time.Now().Add(2*rewriteAfter)))
}

// indexedBatches returns how many batches kfake has in memory.
func indexedBatches(b *Broker) (n int) {
	b.eachPartition(func(data reflect.Value) {
		for _, segment := range field(data, "segments").Seq2() {
			n += field(segment, "index").Len()
		}
	})
	return n
}

func basesOf(t *testing.T, b *Broker, name string) []int64 {
	t.Helper()
	bases, err := disk.Segments(filepath.Join(b.data(), disk.PartitionName(name, 0)), ".dat")
	require.NoError(t, err)
	return bases
}

func describe(r *kgo.Record) string {
	return fmt.Sprintf("%d %#v=%#v %v at %d", r.Offset, r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli())
}

// TestCleanerKeepsWhatReadersSee mixes two transactional producers and a plain one at random, so that
// transactions overlap, span segments and are open during rounds.
func TestCleanerKeepsWhatReadersSee(t *testing.T) {
	repo.Slow(t, "it needs many transactions and rounds of the cleaner")
	t.Parallel()
	b, plain := startIdle(t)
	random := seeded(t)
	create(t, plain, "log", 1, map[string]string{"segment.bytes": "900"})
	create(t, plain, "state", 1, map[string]string{"segment.bytes": "900", "cleanup.policy": "compact"})
	clients, open := []*kgo.Client{plain, nil, nil}, make([][]*kgo.Record, 3)
	for i := 1; i < len(clients); i++ {
		cl, err := txn.NewClient(options(b), strconv.Itoa(i), kgo.TransactionTimeout(time.Minute))
		require.NoError(t, err)
		defer cl.Close()
		require.NoError(t, cl.BeginTransaction())
		clients[i] = cl
	}
	var committed []*kgo.Record
	end := func(i int, commit bool) {
		if i > 0 {
			require.NoError(t, clients[i].EndTransaction(limited(t), kgo.TransactionEndTry(commit)))
			require.NoError(t, clients[i].BeginTransaction())
		}
		if commit || i == 0 {
			committed = append(committed, open[i]...)
		}
		open[i] = nil
	}
	for n := range 400 {
		i := random.IntN(len(clients))
		for _, name := range []string{"log", "state"} {
			r := &kgo.Record{
				Topic: name, Key: fmt.Append(nil, random.IntN(8)), Value: [][]byte{nil, {}, fmt.Append(nil, n)}[min(2, random.IntN(8))],
				Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{byte(n)}}}, Timestamp: time.Now().Add(time.Duration(random.IntN(60*24)) * time.Hour),
			}
			require.NoError(t, clients[i].ProduceSync(limited(t), r).FirstErr())
			open[i] = append(open[i], r)
		}
		if random.IntN(3) == 0 {
			end(i, random.IntN(3) > 0)
		}
		if n%50 == 49 {
			cleanNow(t, b, Positions{})
		}
	}
	for i := range clients {
		end(i, true)
	}
	slices.SortFunc(committed, func(x, y *kgo.Record) int { return int(x.Offset - y.Offset) })
	partly := image(t, b.o.Dir)
	requireRecords(t, b, committed)
	cleanNow(t, b, Positions{})
	require.Less(t, indexedBatches(b), 120, "one for each former segment, of more than 800")
	require.Less(t, len(contents(t, b, "state")), 40)
	requireRecords(t, b, committed)

	requireRecords(t, start(t, Options{Dir: partly}), committed)
	requireRecords(t, start(t, Options{Dir: image(t, b.o.Dir)}), committed)
	require.NoError(t, b.Close())
	requireRecords(t, start(t, Options{Dir: b.o.Dir}), committed)
}

// requireRecords checks that the topic log has all its committed records and finds them by their time, and
// that the topic state has the last of each key.
func requireRecords(t *testing.T, b *Broker, committed []*kgo.Record) {
	t.Helper()
	cl := client(t, b)
	view := func(records []*kgo.Record) (log []string, state map[string]string) {
		state = map[string]string{}
		for _, r := range records {
			if r.Topic == "log" {
				log = append(log, describe(r))
			} else {
				state[string(r.Key)] = describe(r)
			}
		}
		return log, state
	}
	var read []*kgo.Record
	for _, name := range []string{"log", "state"} {
		_, err := fetch.ReadWith(limited(t), cl, nil, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			read = append(read, r)
			return nil
		})
		require.NoError(t, err)
	}
	wantLog, wantState := view(committed)
	log, state := view(read)
	require.Equal(t, wantLog, log)
	require.Equal(t, wantState, state)
	for _, r := range read[:len(log)] {
		found, err := kadm.NewClient(cl).ListOffsetsAfterMilli(limited(t), r.Timestamp.UnixMilli(), "log")
		require.NoError(t, err)
		require.NoError(t, found.Error())
		require.LessOrEqual(t, found["log"][0].Offset, r.Offset)
	}
}

// TestCleanerForgetsAbortedTransactions drops an abort marker whose producer commits again later.
func TestCleanerForgetsAbortedTransactions(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "state", 1, map[string]string{"segment.bytes": "1"})
	transact(t, b, kgo.TryAbort, "a=1")
	transact(t, b, kgo.TryCommit, "b=1")
	cleanNow(t, b, Positions{Pinned: Offsets{"state": {0: 2}}})
	require.Equal(t, []int64{0, 2, 3}, basesOf(t, b, "state"))
	require.Equal(t, []string{"2:b=1"}, contents(t, b, "state"))
}

func TestMessagesOfJobsArePackedWithGzip(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	for name, want := range map[string]kgo.CompressionCodecType{"billing.ticks": kgo.CodecGzip, "belfry.events": kgo.CodecZstd} {
		create(t, cl, name, 1, map[string]string{"segment.bytes": "1"})
		for range 3 {
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: name, Value: []byte("close")}).FirstErr())
		}
		cleanNow(t, b, Positions{})
		first, err := os.ReadFile(filepath.Join(b.data(), disk.PartitionName(name, 0), "0.dat"))
		require.NoError(t, err)
		require.EqualValues(t, want, disk.Batch(first).Attributes()&disk.AttrCodec, name)
	}
}

func TestCleanerLeavesSegmentsInUse(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "x", 1, map[string]string{"segment.bytes": "1"})
	produce(t, cl, "x", "a=0", "a=1", "a=2", "a=3")
	all := []int64{0, 1, 2, 3}
	require.NoError(t, cleanerOf(b, Positions{}).clean(t.Context(), time.Now().Add(time.Hour)))
	require.Equal(t, all, basesOf(t, b, "x"), "not known to be on disk")
	require.NoError(t, b.writeCheckpoint())
	require.NoError(t, cleanerOf(b, Positions{}).clean(t.Context(), time.Now()))
	require.Equal(t, all, basesOf(t, b, "x"), "too young")
	cleanNow(t, b, Positions{Pinned: Offsets{"x": nil}})
	require.Equal(t, all, basesOf(t, b, "x"), "pinned")
	resume, err := PauseCleaner(b.o.Dir)
	require.NoError(t, err)
	cleanNow(t, b, Positions{})
	require.Equal(t, all, basesOf(t, b, "x"), "paused")
	resume()
	cleanNow(t, b, Positions{})
	require.Equal(t, []int64{0, 3}, basesOf(t, b, "x"))
	require.Equal(t, []string{"0:a=0", "1:a=1", "2:a=2", "3:a=3"}, contents(t, b, "x"))
}

// TestCleanerEndsLargeSegments uses a topic whose segment.bytes would let it grow for long.
func TestCleanerEndsLargeSegments(t *testing.T) {
	repo.Slow(t, "it writes large segments")
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "state", 1, map[string]string{"cleanup.policy": "compact", "segment.bytes": "67108864"})
	fill := func() {
		for range 3 {
			produce(t, cl, "state", "a="+noise(rollBytes/2))
		}
		cleanNow(t, b, Positions{})
	}
	for range 4 {
		fill()
	}
	require.Less(t, folderSize(b.data()), int64(3*rollBytes), "of 6 MiB")
	require.Equal(t, []int64{0, 9}, basesOf(t, b, "state"))
	require.NoError(t, b.Close())
	var s disk.Snapshot
	require.NoError(t, json.Unmarshal([]byte(filesOf(t, b.data())["partitions/state-0/"+disk.SnapshotFile]), &s))
	require.EqualValues(t, len(filesOf(t, b.data())["partitions/state-0/9.dat"]), s.Segments[1].Size)
}

// noise returns text that cannot be compressed.
func noise(size int) string {
	raw := make([]byte, size)
	_, _ = rand.Read(raw)
	return string(raw)
}

// TestInterruptedRewrite starts from a copy of the folder after each change to a file.
func TestInterruptedRewrite(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "state", 1, map[string]string{"cleanup.policy": "compact", "segment.bytes": "1"})
	produce(t, cl, "state", "a=1", "b=1")
	transact(t, b, kgo.TryAbort, "a=never")
	produce(t, cl, "state", "b=2", "c=1")
	require.NoError(t, b.writeCheckpoint())
	want, data := newestOf(contents(t, b, "state")), b.data()
	r := dueRewrite(t, b)
	work := disk.CompactingPath(data)
	steps := []func() error{
		func() error { return r.Prepare(data) },
		func() error { return r.Commit(data) },
		func() error { return os.Rename(filepath.Join(work, disk.NewIndex), r.Partition.Path(0, ".idx")) },
		func() error { return os.Remove(r.Partition.Path(1, ".dat")) },
		func() error { return os.Remove(r.Partition.Path(1, ".idx")) },
		func() error { return os.Remove(r.Partition.Path(3, ".dat")) }, // a power cut may keep any of the removals
	}
	for i, step := range steps {
		require.NoError(t, step())
		crashed := image(t, b.o.Dir)
		if i == 0 { // and another crash while the next start discards the plan
			require.NoError(t, os.Remove(filepath.Join(disk.CompactingPath(disk.DataIn(crashed)), disk.NewData)))
		}
		again := start(t, Options{Dir: crashed})
		require.Equal(t, want, newestOf(contents(t, again, "state")), "after step %d", i)
		require.NoDirExists(t, disk.CompactingPath(again.data()))
	}
}

// dueRewrite builds the rewrite of the only partition.
func dueRewrite(t *testing.T, b *Broker) (r *disk.Rewrite) {
	t.Helper()
	require.NoError(t, disk.EachLog(b.data(), func(topic *disk.TopicEntry, p *disk.Partition) (err error) {
		r, err = disk.NextRewrite(topic, p, disk.Bounds{Pinned: math.MaxInt64, Durable: math.MaxInt64, Written: time.Now().Add(time.Hour)})
		return err
	}))
	require.NoError(t, r.Build(time.Now()))
	return r
}

func TestRewriteOfARecreatedTopic(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "x", 1, map[string]string{"segment.bytes": "1"})
	produce(t, cl, "x", "a=old", "b=old")
	r := dueRewrite(t, b)
	require.NoError(t, b.cluster.DeleteTopic("x"))
	cl = client(t, b)
	create(t, cl, "x", 1, map[string]string{"segment.bytes": "1"})
	produce(t, cl, "x", "a=new", "b=new")
	require.ErrorIs(t, b.install(r), errChanged)
	require.Equal(t, []string{"0:a=new", "1:b=new"}, contents(t, b, "x"))
}

func TestCleanerDoesNotHideDamage(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "x", 1, map[string]string{"segment.bytes": "100"})
	produce(t, cl, "x", "a=1", "b=1", "c=1")
	require.NoError(t, b.writeCheckpoint())
	const name = "partitions/x-0/0.dat"
	sound := filesOf(t, b.data())[name]
	for what, damaged := range map[string]string{
		"a record": flipped(sound, len(sound)-2, 0), "an offset": flipped(sound, 7, 0), "a batch": sound[:len(sound)/2],
	} {
		require.NoError(t, os.WriteFile(filepath.Join(b.data(), name), []byte(damaged), 0o600))
		require.ErrorIs(t, cleanerOf(b, Positions{}).clean(t.Context(), time.Now().Add(time.Hour)), disk.ErrDamaged, what)
		require.Equal(t, damaged, filesOf(t, b.data())[name], what)
	}
}

// TestExpiredRecordsLeaveCompactedTopics has a new key in every record, as the topic control has.
func TestExpiredRecordsLeaveCompactedTopics(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "x", 1, map[string]string{"cleanup.policy": "compact,delete", "segment.bytes": "1", "retention.ms": "3600000"})
	require.NoError(t, cl.ProduceSync(limited(t), &kgo.Record{Topic: "x", Key: []byte("old"), Value: []byte(noise(10_000)), Timestamp: time.Now().Add(-2 * time.Hour)}).FirstErr())
	produce(t, cl, "x", "a=1", "b=1")
	cleanNow(t, b, Positions{})
	require.NoError(t, b.expire(limited(t), time.Now()))
	produce(t, cl, "x", "c="+noise(6000), "c=1", "d=1")
	cleanNow(t, b, Positions{})
	require.Equal(t, []string{"1:a=1", "2:b=1", "4:c=1", "5:d=1"}, contents(t, b, "x"))
	require.Less(t, folderSize(filepath.Join(b.data(), "partitions")), int64(1000))
}

func TestExpiredRecordsLeaveTheFolderOfAQuietTopic(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	write := func(name, value string, age time.Duration) {
		r := &kgo.Record{Topic: name, Key: []byte("k"), Value: []byte(value), Timestamp: time.Now().Add(-age)}
		require.NoError(t, cl.ProduceSync(limited(t), r).FirstErr())
	}
	// It decodes the segments, because packed ones are compressed.
	onDisk := func(name string) (values []string) {
		for file, content := range filesOf(t, b.data()) {
			if !strings.HasPrefix(file, disk.PartitionName(name, 0)) || filepath.Ext(file) != ".dat" {
				continue
			}
			raw := &kmsg.FetchResponseTopicPartition{RecordBatches: []byte(content)}
			fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, raw, kgo.DefaultDecompressor(), nil)
			require.NoError(t, fetched.Err)
			for _, record := range fetched.Records {
				values = append(values, string(record.Value))
			}
		}
		return values
	}
	for _, name := range []string{"silent", "quiet"} {
		create(t, cl, name, 1, map[string]string{"retention.ms": "3600000"})
		write(name, "password", 2*time.Hour)
	}
	write("quiet", "second", 30*time.Minute)
	write("quiet", "third", 0)
	require.Equal(t, []string{"password"}, onDisk("silent"))

	require.NoError(t, b.expire(limited(t), time.Now()))
	cleanNow(t, b, Positions{})
	require.Empty(t, onDisk("silent"))
	require.Equal(t, []string{"second", "third"}, onDisk("quiet"))

	require.NoError(t, b.expire(limited(t), time.Now().Add(45*time.Minute)))
	cleanNow(t, b, Positions{})
	require.Equal(t, []string{"third"}, onDisk("quiet"), "its segment was packed already")
	write("silent", "later", 0)
	require.Equal(t, []string{"2:k=later"}, contents(t, b, "silent"))
	require.Equal(t, []string{"2:k=third"}, contents(t, b, "quiet"))
}

// TestSearchFindsTheStartOfARewrittenLog lets a log start with a marker. Commands conclude from
// this search that older events were deleted.
func TestSearchFindsTheStartOfARewrittenLog(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "state", 1, map[string]string{"segment.bytes": "1"})
	transact(t, b, kgo.TryCommit, "a=1")
	produce(t, cl, "state", "b=1", "c=1")
	require.NoError(t, b.cluster.DeleteRecords("state", 0, 1))
	cleanNow(t, b, Positions{})
	found, err := kadm.NewClient(cl).ListOffsetsAfterMilli(limited(t), time.Now().Add(-time.Hour).UnixMilli(), "state")
	require.NoError(t, err)
	require.EqualValues(t, 1, found["state"][0].Offset)
}

func TestPackerCoversLargeGaps(t *testing.T) {
	compressor, err := kgo.DefaultCompressor(kgo.ZstdCompression())
	require.NoError(t, err)
	k, offsets := disk.Packer{Compressor: compressor}, []int64{0, math.MaxInt32 - 1, math.MaxInt32, 5 * math.MaxInt32}
	for _, offset := range offsets {
		k.Add(&kgo.Record{Offset: offset})
	}
	k.Cover(8 * math.MaxInt32)
	fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &kmsg.FetchResponseTopicPartition{RecordBatches: k.Content}, kgo.DefaultDecompressor(), nil)
	var got []int64
	for _, r := range fetched.Records {
		got = append(got, r.Offset)
	}
	require.Equal(t, offsets, got)
	require.EqualValues(t, 8*math.MaxInt32, next)
}

func TestMaxSize(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	const record = 100_000
	for name, n := range map[string]int{"output": 8, "events": 4, "jobs": 3} {
		create(t, cl, name, 1, map[string]string{"segment.bytes": "1"})
		for range n {
			produce(t, cl, name, "a="+noise(record))
		}
	}
	require.NoError(t, b.writeCheckpoint())
	c := cleanerOf(b, Positions{Deletable: Offsets{"output": {0: 8}, "events": {0: 2}}})
	c.Beside = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(c.Beside, "history"), make([]byte, record), 0o600))
	left := func(limit int64) (counts []int) {
		c.MaxSize = limit
		require.NoError(t, c.clean(t.Context(), time.Now()))
		for _, name := range []string{"output", "events", "jobs"} {
			counts = append(counts, len(contents(t, b, name)))
		}
		return counts
	}
	require.Equal(t, []int{8, 4, 3}, left(0))
	require.Equal(t, []int{5, 4, 3}, left(13.5*record), "the largest topic loses its oldest records")
	produce(t, cl, "output", "a="+noise(record))
	require.Equal(t, []int{5, 4, 3}, left(0), "the folder remembers its limit")
	require.Zero(t, c.warned)
	require.Equal(t, []int{2, 2, 3}, left(record), "what is unread, unsynced or not deletable stays")
	require.NotZero(t, c.warned)

	crashed := disk.DataIn(image(t, b.o.Dir)) // between kfake's two removals
	require.NoError(t, (&disk.Plan{Partition: "events-0", Remove: []int64{2}}).Write(crashed, nil))
	require.NoError(t, os.Remove(filepath.Join(crashed, "partitions/events-0/2.dat")))
	require.Len(t, contents(t, start(t, Options{Dir: filepath.Dir(crashed)}), "events"), 1)
}

// A job can print more than the limit between two ordinary rounds.
func TestOutputIsDeletedBetweenRoundsAndEventsAreNot(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	const record = 100_000
	for name, n := range map[string]int{"output": 4, "events": 8} {
		create(t, cl, name, 1, map[string]string{"segment.bytes": "1"})
		for range n {
			produce(t, cl, name, "a="+noise(record))
		}
	}
	c := cleanerOf(b, Positions{Deletable: Offsets{"output": {0: 4}, "events": {0: 8}}, Output: []string{"output"}})
	c.MaxSize = 100 * record
	require.NoError(t, c.keepUp(t.Context(), time.Now()))
	require.Len(t, contents(t, b, "output"), 4)

	c.MaxSize = record
	require.NoError(t, c.keepUp(t.Context(), time.Now()))
	require.LessOrEqual(t, len(contents(t, b, "output")), 1, "only the open segment may stay")
	require.Len(t, contents(t, b, "events"), 8)
}

func TestFirstLimitOfAFolder(t *testing.T) {
	for size, want := range map[int64]int64{0: 4 << 30, 3 << 30: 6 << 30, 70 << 30: 140 << 30} {
		b, _ := startIdle(t)
		for _, later := range []int64{size, 1 << 40} {
			limit, err := cleanerOf(b, Positions{}).limit(later)
			require.NoError(t, err)
			require.Equal(t, want, limit)
		}
	}
}

func TestIdleProducersExpire(t *testing.T) {
	t.Parallel()
	b, busy := startIdle(t)
	idle, c := client(t, b), cleanerOf(b, Positions{})
	create(t, busy, "state", 1, nil)
	count := func() (producers, requests int) {
		b.exclusive(func(cluster reflect.Value) {
			producers = field(cluster, "pids", "ids").Len()
			requests = field(field(cluster, "control").MapIndex(reflect.ValueOf(kmsg.Produce.Int16())).Index(0), "lastReq").Len()
		})
		return producers, requests
	}
	transact(t, b, kgo.TryCommit, "a=1")
	produce(t, idle, "state", "b=1")
	for _, after := range []time.Duration{0, repair.WindowAge} {
		produce(t, busy, "state", "c=1")
		require.NoError(t, c.clean(t.Context(), time.Now().Add(after)))
	}
	producers, requests := count()
	require.Equal(t, 2, producers, "the busy and the transactional one")
	require.Zero(t, requests)
	produce(t, idle, "state", "b=2")
	require.Equal(t, "0:a=1 2:b=1 3:c=1 4:c=1 5:b=2", strings.Join(contents(t, b, "state"), " "))
}

func TestStartAfterACrashWritesSnapshots(t *testing.T) {
	t.Parallel()
	b, cl := startIdle(t)
	create(t, cl, "state", 1, map[string]string{"segment.bytes": "1"})
	transact(t, b, kgo.TryAbort, "a=1", "a=2")
	transact(t, b, kgo.TryCommit, "b=1")
	again := start(t, Options{Dir: image(t, b.o.Dir)})
	var s disk.Snapshot
	require.NoError(t, json.Unmarshal([]byte(filesOf(t, again.data())["partitions/state-0/"+disk.SnapshotFile]), &s))
	again.eachPartition(func(data reflect.Value) {
		if created := field(data, "createdAt").Interface().(time.Time); !created.Equal(s.Created) {
			t.Error("kfake has not used the snapshot")
		}
	})
	produce(t, client(t, again), "state", "c=1")
	require.Equal(t, []string{"3:b=1", "5:c=1"}, contents(t, again, "state"))
}

func TestStartWithAClockFarAheadDeletesNothing(t *testing.T) {
	b, cl := startIdle(t)
	trueTime := time.Now().Add(-100 * 24 * time.Hour)
	create(t, cl, "x", 1, map[string]string{"retention.ms": "86400000"})
	for _, age := range []time.Duration{48 * time.Hour, time.Hour} {
		require.NoError(t, cl.ProduceSync(limited(t), &kgo.Record{Topic: "x", Timestamp: trueTime.Add(-age)}).FirstErr())
	}
	dir := image(t, b.o.Dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "retention-clock"), fmt.Appendln(nil, trueTime.Unix()), 0o600))

	after := start(t, Options{Dir: dir})
	eventually(t, "the older record expires", func() bool { return after.cluster.PartitionInfo("x", 0).LogStartOffset > 0 })
	require.Equal(t, []string{"1:="}, contents(t, after, "x"))
}
