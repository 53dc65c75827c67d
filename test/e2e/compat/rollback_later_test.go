package compat

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// The tests in this file give a version data of a release that does not exist
// yet: its own data, with a higher version number.

const laterVersion = 99

// eachReader runs a test for this tree and for the last release.
func eachReader(t *testing.T, test func(t *testing.T, reader version)) {
	t.Helper()
	t.Parallel()
	t.Run("current", func(t *testing.T) {
		t.Parallel()
		test(t, current())
	})
	t.Run(Latest().Commit, func(t *testing.T) {
		t.Parallel()
		test(t, released(t, Latest()))
	})
}

// newStopped returns topics on which two jobs have run. The worker still runs,
// but the scheduler has stopped.
func newStopped(t *testing.T) (c *cluster, jobs []string) {
	t.Helper()
	c = newTopics(t)
	c.version = current()
	jobs = c.applyEverySecond(2)
	scheduler := c.startScheduler(current(), "scheduler")
	c.startWorker(current(), "worker")
	c.awaitRunning(jobs...)
	require.NoError(t, scheduler.Leave(patience))
	return c, jobs
}

// TestLaterState requires that only the job is set aside, and that it goes on
// without a repeat once a scheduler can read its state.
func TestLaterState(t *testing.T) {
	eachReader(t, func(t *testing.T, reader version) {
		c, jobs := newStopped(t)
		stopped := time.Now()
		state := c.lastRecords("state", jobs[0])[0]
		later := c.withLaterVersion(state)
		c.produce(later)

		scheduler := c.startScheduler(reader, "scheduler")
		c.awaitLog("scheduler", "its state cannot be read")
		c.belfry("apply", "-f", c.jobFile(strings.Replace(everySecond(jobs[0]), "}\n", ", timeout: 1h}\n", 1)))
		c.belfry("run", jobs[0])
		site.Until(t, stopped.Add(stagedAhead))
		c.awaitRunning(jobs[1])
		c.requireIdleSince(jobs[0], stopped)
		require.NoError(t, scheduler.Leave(patience))
		require.JSONEq(t, string(later.Value), string(c.lastRecords("state", jobs[0])[0].Value))

		c.produce(state)
		c.startScheduler(current(), "scheduler")
		c.awaitRunning(jobs[0])
		c.requireNoRepeat(jobs[0])
		c.requireEverySecond(jobs[1])
	})
}

// TestLaterShardRecord requires that the shards wait for a scheduler that can
// read their records. Release 5e224d9 began such a shard from nothing.
func TestLaterShardRecord(t *testing.T) {
	eachReader(t, func(t *testing.T, reader version) {
		c, jobs := newStopped(t)
		records := c.lastRecords("state", "~shard")
		for _, r := range records {
			c.produce(c.withLaterVersion(r))
		}
		c.requireRefusal(reader, records, jobs)
	})
}

// TestLaterDecision has the last owner of each shard write an event that cannot
// be read. Ignoring it could decide its due time a second time.
func TestLaterDecision(t *testing.T) {
	t.Parallel()
	c, jobs := newStopped(t)
	records := c.lastRecords("state", "~shard")
	for _, r := range records {
		owner := c.kafka(kgo.TransactionalID(fmt.Sprint(c.prefix, "scheduler.", r.Partition)), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		require.NoError(t, owner.BeginTransaction())
		event := c.withLaterVersion(&kgo.Record{Topic: c.prefix + "events", Partition: r.Partition, Value: []byte(`{"type":"enqueued"}`)})
		require.NoError(t, owner.ProduceSync(t.Context(), event).FirstErr())
		require.NoError(t, owner.EndTransaction(t.Context(), kgo.TryCommit))
	}
	c.requireRefusal(current(), records, jobs)
}

// requireRefusal starts a scheduler, and stops it when it has refused the shards
// of the records.
func (c *cluster) requireRefusal(reader version, records []*kgo.Record, jobs []string) {
	c.t.Helper()
	stopped := time.Now()
	scheduler := c.startScheduler(reader, "reader")
	require.NotEmpty(c.t, records)
	for _, r := range records {
		c.awaitLog("reader", fmt.Sprintf("shard %d belongs to a later release", r.Partition))
	}
	site.Until(c.t, stopped.Add(2*stagedAhead))
	require.NoError(c.t, scheduler.Leave(patience))
	for _, job := range jobs {
		c.requireIdleSince(job, stopped)
	}
}

// TestLaterInputs requires that definitions, requests and runs become dead
// letters, and that the job goes on with the last definition that can be read.
func TestLaterInputs(t *testing.T) {
	eachReader(t, func(t *testing.T, reader version) {
		c := newTopics(t)
		c.version = reader
		job := c.applyEverySecond(1)[0]
		c.startScheduler(reader, "scheduler")
		c.startWorker(reader, "worker")
		c.awaitRunning(job)
		c.belfry("resume", job)
		for topic, key := range map[string]string{"jobs": job, "commands": job, "runs.cluster-a": c.journal(job)[0].run} {
			c.produce(c.withLaterVersion(c.lastRecords(topic, key)[0]))
		}
		c.await("three dead letters", func() bool { return len(c.unreadable()) == 3 })
		c.requireEverySecond(job)
	})
}

// TestLaterHistory requires that a server keeps a history.db of a later schema
// under another name, and builds its own.
func TestLaterHistory(t *testing.T) {
	eachReader(t, func(t *testing.T, reader version) {
		c := newFolder(t)
		c.start(current())
		job := c.applyEverySecond(1)[0]
		c.awaitRunning(job)
		token := query[struct{ Token string }](c, "token", "create", "ann", "--role", "viewer").Token
		c.terminate()
		const userVersionAt = 60 // in the header of an SQLite file
		file := []byte(c.read("data/server/history.db"))
		binary.BigEndian.PutUint32(file[userVersionAt:], laterVersion)
		c.write("data/server/history.db", string(file))

		c.start(reader)
		kept, err := filepath.Glob(c.path("data/server/history.db.later-*"))
		require.NoError(t, err)
		require.Len(t, kept, 1)
		c.await("the first run in the new history", func() bool {
			_, body := c.get(token, "/api/v1/runs?limit=500")
			return strings.Contains(body, c.journal(job)[0].run)
		})
		c.requireEverySecond(job)
	})
}

// TestLaterFolder requires that `belfry up` refuses a folder of a later format
// and changes nothing in it.
func TestLaterFolder(t *testing.T) {
	t.Parallel()
	c := newFolder(t)
	c.start(current())
	c.kill() // so that the folder needs a repair
	c.write("data/FORMAT", fmt.Sprintln(laterVersion))
	before := c.files("data")

	up, err := c.site(current()).Up(c.upFlags()...)
	require.NoError(t, err)
	c.members = append(c.members, up)
	c.await("up to refuse", func() bool { return !up.Alive() })
	require.Equal(t, 1, up.ExitCode())
	require.Contains(t, c.read("up.log"), "written by a later release of Belfry: "+c.path("data")+" has format 99")
	require.Equal(t, before, c.files("data"))
}

// files returns the content of all files below a folder, by name.
func (c *cluster) files(dir string) map[string]string {
	c.t.Helper()
	all := map[string]string{}
	require.NoError(c.t, fs.WalkDir(os.DirFS(c.dir), dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all[name] = c.read(name)
		}
		return err
	}))
	return all
}

func (c *cluster) awaitLog(member, text string) {
	c.t.Helper()
	c.await(member+" to log "+text, func() bool { return strings.Contains(c.read(member+".log"), text) })
}

// lastRecords returns the last committed record with the key of each partition
// that has one.
func (c *cluster) lastRecords(topic, key string) []*kgo.Record {
	c.t.Helper()
	last := map[int32]*kgo.Record{}
	for _, r := range c.records(topic) {
		if string(r.Key) == key {
			last[r.Partition] = r
		}
	}
	require.NotEmpty(c.t, last, "records of %s in %s", key, topic)
	return slices.Collect(maps.Values(last))
}

// records returns the committed records of a topic, in the order of each partition.
func (c *cluster) records(topic string) (all []*kgo.Record) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	cl := c.kafka(kgo.ConsumeTopics(c.prefix+topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	ends, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, c.prefix+topic)
	require.NoError(c.t, err)
	unread := ends[c.prefix+topic]
	maps.DeleteFunc(unread, func(_ int32, end kadm.ListedOffset) bool { return end.Offset == 0 })
	for len(unread) > 0 {
		fetches := cl.PollFetches(ctx)
		require.NoError(c.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				all = append(all, r)
			}
			if r.Offset+1 >= unread[r.Partition].Offset {
				delete(unread, r.Partition)
			}
		})
	}
	return all
}

// withLaterVersion returns a copy of a record that says it is of a later version.
func (c *cluster) withLaterVersion(r *kgo.Record) *kgo.Record {
	c.t.Helper()
	var fields map[string]json.RawMessage
	require.NoError(c.t, json.Unmarshal(r.Value, &fields))
	fields["v"] = fmt.Append(nil, laterVersion)
	value, err := json.Marshal(fields)
	require.NoError(c.t, err)
	return &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: r.Key, Value: value}
}

// produce appends a copy of a record to its partition.
func (c *cluster) produce(r *kgo.Record) {
	c.t.Helper()
	record := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: r.Key, Value: r.Value}
	require.NoError(c.t, c.kafka(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(c.t.Context(), record).FirstErr())
}
