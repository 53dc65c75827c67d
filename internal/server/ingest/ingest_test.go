package ingest_test

import (
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"modernc.org/sqlite"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

// patience is how long a test waits for a condition.
const patience = time.Minute

// world contains the topics of a new broker.
type world struct {
	t      *testing.T
	broker *kfake.Cluster
	kafka  kafka.Options
	client *kgo.Client
	names  topic.Names
	due    time.Time
}

func newWorld(t *testing.T) *world {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	w := &world{t: t, broker: broker, kafka: kafka.Options{Brokers: broker.ListenAddrs()}, names: topic.Names{Prefix: topic.DefaultPrefix}, due: time.Now().UTC().Truncate(time.Second)}
	w.client, err = w.kafka.Client()
	require.NoError(t, err)
	t.Cleanup(w.client.Close)
	w.cluster("east")
	return w
}

func (w *world) cluster(name string) {
	w.t.Helper()
	_, err := topicadmin.NewAdmin(w.client, w.names).EnsureTopics(w.t.Context(), []string{name}, 2, topicadmin.EnsureOptions{})
	require.NoError(w.t, err)
}

// server is a tail with its own history.
type server struct {
	*ingest.Ingester
	history *history.DB
	path    string
}

func (w *world) server() *server { return w.serverAt(filepath.Join(w.t.TempDir(), "history.db")) }

func (w *world) serverAt(path string) *server {
	w.t.Helper()
	d, err := history.Open(w.t.Context(), history.Options{Path: path, Shards: 2})
	require.NoError(w.t, err)
	s := &server{ingest.New(ingest.Options{Kafka: w.kafka, Names: w.names, History: d}), d, path}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	w.t.Cleanup(func() {
		stop()
		require.ErrorIs(w.t, <-ended, context.Canceled)
		require.NoError(w.t, d.Close())
	})
	return s
}

// ready waits until a server has caught up, and returns a listener that existed
// before.
func (w *world) ready(s *server, f ingest.Filter) *ingest.Listener {
	w.t.Helper()
	l := s.Listen(f, "")
	if !s.Progress().Ready {
		for e := range w.events(l) {
			if e.Resync {
				break
			}
		}
	}
	return l
}

// events returns the events of a listener, until the test's patience ends.
func (w *world) events(l *ingest.Listener) func(func(ingest.Event) bool) {
	limit := time.NewTimer(patience)
	return func(yield func(ingest.Event) bool) {
		defer limit.Stop()
		for {
			select {
			case e, ok := <-l.C():
				if !ok || !yield(e) {
					return
				}
			case <-limit.C:
				require.Fail(w.t, "nothing came")
			}
		}
	}
}

// next returns the next event of a listener.
func (w *world) next(l *ingest.Listener) ingest.Event {
	w.t.Helper()
	for e := range w.events(l) {
		return e
	}
	require.Fail(w.t, "the listener was closed")
	return ingest.Event{}
}

func (w *world) event(cl *kgo.Client, job string, id run.ID, kind run.EventType) {
	w.t.Helper()
	value, err := topic.EncodeEvent(run.Event{Type: kind, Job: job, Run: id, Due: w.due, NotBefore: w.due, Cluster: "east", Attempt: 1, Fence: 1, At: w.due, By: "w1"})
	require.NoError(w.t, err)
	w.put(cl, w.names.Events(), topic.Partition(job, 2), job, value)
}

func (w *world) wrote(cluster string, id run.ID, seq int, data string) {
	w.t.Helper()
	value, err := topic.EncodeOutput(run.Output{Run: id, Attempt: 1, Fence: 1, Seq: seq, At: w.due, Stream: "stdout", Data: []byte(data)})
	require.NoError(w.t, err)
	w.put(w.client, w.names.Output(cluster), 0, string(id), value)
}

func (w *world) put(cl *kgo.Client, name string, partition int32, key string, value []byte) {
	w.t.Helper()
	require.NoError(w.t, cl.ProduceSync(w.t.Context(), &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: value}).FirstErr())
}

// TestListenersHearWhatIsFolded checks that listeners get a change, and that
// the history contains it by then.
func TestListenersHearWhatIsFolded(t *testing.T) {
	w := newWorld(t)
	w.event(w.client, "a", "a1", run.EventEnqueued)
	s := w.server()
	all, ofA := w.ready(s, ingest.Filter{}), s.Listen(ingest.Filter{Job: "a"}, "")
	w.event(w.client, "b", "b1", run.EventEnqueued)
	e := w.next(all)
	require.Equal(t, run.ID("b1"), e.Change.Row.ID)
	require.Equal(t, run.StateQueued, e.Change.Row.State)
	require.NotEmpty(t, e.ID)
	page, err := s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 2)

	w.event(w.client, "a", "a1", run.EventStarting)
	require.Equal(t, run.StateStarted, w.next(all).Change.Row.State)
	require.Equal(t, run.ID("a1"), w.next(ofA).Change.Run)
	p := s.Progress()
	require.True(t, p.Ready)
	require.Equal(t, p.Total, p.Done)
	require.EqualValues(t, 1, p.Total)
	require.Empty(t, p.LastError)

	all.Close()
	_, ok := <-all.C()
	require.False(t, ok)
	require.False(t, all.Behind())
}

// TestResumedOnAnotherServer uses the ID of one server's event on another
// server.
func TestResumedOnAnotherServer(t *testing.T) {
	w := newWorld(t)
	one, other := w.server(), w.server()
	here, there := w.ready(one, ingest.Filter{}), w.ready(other, ingest.Filter{})
	var id string
	for i := range 6 {
		w.event(w.client, fmt.Sprint("job-", i%3), run.ID(fmt.Sprint("run-", i)), run.EventEnqueued)
		e := w.next(here)
		if i == 2 {
			id = e.ID
		}
		for e := w.next(there); e.Change.Run != run.ID(fmt.Sprint("run-", i)); e = w.next(there) {
			continue // the other server may send an event again
		}
	}
	resumed := other.Listen(ingest.Filter{}, id)
	require.False(t, resumed.Resync())
	for i := range 3 {
		e := w.next(resumed)
		require.Equal(t, run.ID(fmt.Sprint("run-", i+3)), e.Change.Run)
		require.Equal(t, i == 2, e.ID != "", "the last one tells where to resume from")
	}
	require.True(t, other.Listen(ingest.Filter{}, "nonsense").Resync())
	require.True(t, w.server().Listen(ingest.Filter{}, id).Resync(), "one that has only begun")
}

// TestNothingIsMissedSinceATurn checks that a listener that comes later gets the
// changes since the turn that it names.
func TestNothingIsMissedSinceATurn(t *testing.T) {
	w := newWorld(t)
	s := w.server()
	l := w.ready(s, ingest.Filter{})
	turns := []int64{s.Sequence()}
	for i := range 3 {
		w.event(w.client, fmt.Sprint("job-", i%2), run.ID(fmt.Sprint("run-", i)), run.EventEnqueued)
		w.next(l)
		turns = append(turns, s.Sequence())
	}
	late := s.ListenFrom(ingest.Filter{Job: "job-0"}, turns[0])
	require.False(t, late.Resync())
	require.Equal(t, run.ID("run-0"), w.next(late).Change.Run)
	require.Equal(t, run.ID("run-2"), w.next(late).Change.Run)
	require.Equal(t, run.ID("run-2"), w.next(s.ListenFrom(ingest.Filter{}, turns[2])).Change.Run)
	require.Empty(t, s.ListenFrom(ingest.Filter{}, turns[3]).C())
	require.True(t, s.ListenFrom(ingest.Filter{}, turns[3]+1).Resync(), "of another server")
	require.True(t, s.ListenFrom(ingest.Filter{}, turns[0]-1).Resync(), "before the ring")
}

// TestTheSlowAreCutOff has one listener that reads nothing and one that reads
// everything.
func TestTheSlowAreCutOff(t *testing.T) {
	w := newWorld(t)
	s := w.server()
	slow, quick := w.ready(s, ingest.Filter{Kinds: []history.Kind{history.KindRun}}), s.Listen(ingest.Filter{}, "")
	const n = 400
	for i := range n {
		w.event(w.client, "a", run.ID(fmt.Sprint("run-", i)), run.EventEnqueued)
		require.Equal(t, run.ID(fmt.Sprint("run-", i)), w.next(quick).Change.Run)
	}
	var last string
	heard := 0
	for e := range w.events(slow) {
		heard++
		if e.ID != "" {
			last = e.ID
		}
	}
	require.True(t, slow.Behind())
	require.Less(t, heard, n)
	again := s.Listen(ingest.Filter{}, last)
	require.False(t, again.Resync())
	require.Equal(t, run.ID(fmt.Sprint("run-", heard)), w.next(again).Change.Run)
}

// TestLiveOutput checks that output is complete and in order, both earlier and
// new output, and also for a new cluster.
func TestLiveOutput(t *testing.T) {
	w := newWorld(t)
	for i := range 3 {
		w.wrote("east", "run-1", i, fmt.Sprint("line ", i))
	}
	s := w.server()
	w.ready(s, ingest.Filter{})
	early, err := s.Live(t.Context(), "run-1")
	require.NoError(t, err)
	for i := range 5 {
		if i >= 3 {
			w.wrote("east", "run-1", i, fmt.Sprint("line ", i))
		}
		require.Equal(t, fmt.Sprint("line ", i), w.chunk(early))
	}
	w.cluster("west")
	west, err := s.Live(t.Context(), "run-2")
	require.NoError(t, err)
	w.wrote("west", "run-2", 0, "far")
	require.Equal(t, "far", w.chunk(west))
	west.Close()
	_, ok := <-west.C()
	require.False(t, ok)
}

// TestLiveOutputDoesNotWaitForTheDisk checks that readers get output once each while
// the history cannot be written, and after that.
func TestLiveOutputDoesNotWaitForTheDisk(t *testing.T) {
	w := newWorld(t)
	s := w.server()
	w.ready(s, ingest.Filter{})
	live, err := s.Live(t.Context(), "run-1")
	require.NoError(t, err)
	unlock := lock(t, s.path)
	w.wrote("east", "run-1", 0, "while it is locked")
	require.Equal(t, "while it is locked", w.chunk(live))
	unlock()
	w.wrote("east", "run-1", 1, "afterwards")
	require.Equal(t, "afterwards", w.chunk(live))
}

// lock keeps others from writing a history until unlock is called.
func lock(t *testing.T, path string) (unlock func()) {
	t.Helper()
	connector, err := sqlite.NewConnector(path + "?_txlock=immediate&_pragma=busy_timeout(10000)")
	require.NoError(t, err)
	other := sql.OpenDB(connector)
	tx, err := other.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	return func() {
		require.NoError(t, tx.Rollback())
		require.NoError(t, other.Close())
	}
}

func (w *world) chunk(l *ingest.Live) string {
	w.t.Helper()
	select {
	case o, ok := <-l.C():
		require.True(w.t, ok)
		return string(o.Data)
	case <-time.After(patience):
		require.Fail(w.t, "no chunk came")
		return ""
	}
}

// TestOnlyWhatIsCommitted checks that records of an aborted transaction are not
// folded, and that transaction markers do not count as unread.
func TestOnlyWhatIsCommitted(t *testing.T) {
	w := newWorld(t)
	s := w.server()
	l := w.ready(s, ingest.Filter{})
	cl, err := w.kafka.Client(kgo.TransactionalID("test"))
	require.NoError(t, err)
	defer cl.Close()
	for i, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		require.NoError(t, cl.BeginTransaction())
		w.event(cl, "a", run.ID(fmt.Sprint("run-", i)), run.EventEnqueued)
		require.NoError(t, cl.EndTransaction(t.Context(), commit))
	}
	require.Equal(t, run.ID("run-1"), w.next(l).Change.Run)
	// Three records and three markers.
	require.Eventually(t, func() bool {
		offsets, err := s.history.Offsets(t.Context())
		require.NoError(t, err)
		return offsets[w.names.Events()][topic.Partition("a", 2)] == 6 && s.Progress().Behind == 0
	}, patience, time.Millisecond)
}

// TestAThousandListeners measures the memory of listeners with full queues,
// which is an upper bound.
func TestAThousandListeners(t *testing.T) {
	w := newWorld(t)
	s := w.server()
	watched := w.ready(s, ingest.Filter{})
	before := heap()
	var listeners []*ingest.Listener
	var lives []*ingest.Live
	for i := range 1000 {
		listeners = append(listeners, s.Listen(ingest.Filter{Cluster: "east"}, ""))
		l, err := s.Live(t.Context(), run.ID(fmt.Sprint("run-", i)))
		require.NoError(t, err)
		lives = append(lives, l)
	}
	for i := range 200 {
		w.event(w.client, "a", run.ID(fmt.Sprint("run-", i)), run.EventEnqueued)
		w.next(watched)
	}
	took := heap() - before
	t.Logf("a thousand listeners, and as many readers of live output, take %d KiB", took>>10)
	require.Less(t, took, int64(200<<20))
	runtime.KeepAlive(listeners)
	runtime.KeepAlive(lives)
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestBuiltAnewWhileItRuns damages the file under a running server. The server
// must rebuild it from the topics and ask listeners to start over.
func TestBuiltAnewWhileItRuns(t *testing.T) {
	w := newWorld(t)
	for i := range 5 {
		w.event(w.client, "a", run.ID(fmt.Sprint("run-", i)), run.EventEnqueued)
	}
	s := w.server()
	l := w.ready(s, ingest.Filter{})
	connector, err := sqlite.NewConnector(s.path + "?_pragma=busy_timeout(10000)") // the server writes at the same time
	require.NoError(t, err)
	other := sql.OpenDB(connector)
	_, err = other.ExecContext(t.Context(), "UPDATE runs SET body = x'07'")
	require.NoError(t, err)
	require.NoError(t, other.Close())
	_, err = s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.Error(t, err)
	w.event(w.client, "a", "run-5", run.EventEnqueued)
	for e := range w.events(l) {
		if e.Resync {
			break
		}
	}
	page, err := s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 6)
	p := s.Progress()
	require.True(t, p.Ready)
	require.Equal(t, p.Total, p.Done)
}

// TestAnotherKafka checks that a history which was read further than the log goes begins
// again. Otherwise it would ignore what is new.
func TestAnotherKafka(t *testing.T) {
	w := newWorld(t)
	path := filepath.Join(t.TempDir(), "history.db")
	d, err := history.Open(t.Context(), history.Options{Path: path, Shards: 2})
	require.NoError(t, err)
	for partition := range int32(2) {
		_, err = d.Fold(t.Context(), []history.Record{{Topic: w.names.Events(), Partition: partition, Offset: 1000, Marker: true}})
		require.NoError(t, err)
	}
	require.NoError(t, d.Close())
	id := run.NewID("a", w.due, "")
	w.event(w.client, "a", id, run.EventEnqueued)
	s := w.serverAt(path)
	w.ready(s, ingest.Filter{})
	page, err := s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 1)
}

// TestAStaleLeaderKeepsTheHistory starts a server whose history has a run that Kafka no longer has.
func TestAStaleLeaderKeepsTheHistory(t *testing.T) {
	w := newWorld(t)
	w.event(w.client, "a", run.NewID("a", w.due, ""), run.EventEnqueued)
	path := filepath.Join(t.TempDir(), "history.db")
	d, err := history.Open(t.Context(), history.Options{Path: path, Shards: 2})
	require.NoError(t, err)
	var read kadm.Offsets
	require.NoError(t, fetch.ReadAll(t.Context(), w.kafka, w.names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		read.AddOffset(r.Topic, r.Partition, r.Offset+1, -1)
		_, err := d.Fold(t.Context(), []history.Record{{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, At: r.Timestamp, Key: r.Key, Value: r.Value}})
		return err
	}))
	require.NoError(t, d.Close())
	_, err = kadm.NewClient(w.client).DeleteRecords(t.Context(), read)
	require.NoError(t, err)

	staleleader.ListEmpty(w.broker)
	s := w.serverAt(path)
	w.ready(s, ingest.Filter{})
	page, err := s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 1)
}

func TestARecreatedTopicKeepsTheHistory(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	id := run.NewID("a", w.due, "")
	w.event(w.client, "a", id, run.EventEnqueued)
	kafkatest.Write(t, w.broker, w.names.Audit(), "old", "old", "old")
	s := w.server()
	w.ready(s, ingest.Filter{})
	// Only the history has the run from here on.
	for _, p := range w.broker.PartitionInfos(w.names.Events()) {
		require.NoError(t, w.broker.DeleteRecords(w.names.Events(), p.Partition, p.HighWatermark))
	}

	kafkatest.Recreate(t, w.broker, w.names.Audit())
	kafkatest.Write(t, w.broker, w.names.Audit(), "new")
	require.Eventually(t, func() bool {
		read, _ := s.history.Offsets(t.Context())
		return read[w.names.Audit()][0] == 1
	}, time.Minute, 10*time.Millisecond)
	page, err := s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 1)
}

func TestHistoryAheadOfItsOwnTopicsIsKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	path, events, partition := filepath.Join(t.TempDir(), "history.db"), w.names.Events(), topic.Partition("a", 2)
	d, err := history.Open(t.Context(), history.Options{Path: path, Shards: 2})
	require.NoError(t, err)
	id := w.broker.TopicInfo(events).TopicID
	require.NoError(t, d.SetTopicIDs(t.Context(), history.TopicIDs{events: int64(binary.BigEndian.Uint64(id[:]) >> 1)}, nil))
	for offset, e := range []run.Event{
		{Type: run.EventEnqueued, Run: "kept", Attempt: 1},
		{Type: run.EventSkipped, Through: w.due.Add(time.Minute), Count: 2, Reason: run.ReasonMissed},
	} {
		e.Job, e.At, e.Due = "a", w.due, w.due
		value, err := topic.EncodeEvent(e)
		require.NoError(t, err)
		_, err = d.Fold(t.Context(), []history.Record{{Topic: events, Partition: partition, Offset: int64(offset), Key: []byte("a"), Value: value}})
		require.NoError(t, err)
	}
	require.NoError(t, d.Close())

	s := w.serverAt(path)
	l := w.ready(s, ingest.Filter{})
	w.event(w.client, "a", "new", run.EventEnqueued)

	require.Equal(t, run.ID("new"), w.next(l).Change.Run)
	page, err := s.history.SearchRuns(t.Context(), history.RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 2, "both runs, and not the skips that Kafka has lost")
}
