package broker

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// BenchmarkLongRun writes b.N runs as `belfry up` does at one run a second, and prints memory
// and disk for each day of its own clock. The cleaner runs once in an hour of that clock, so
// the peaks are higher than in `belfry up`. The history is not part of it. At the end, it starts
// the folder as after a shutdown and as after a crash.
//
// BELFRY_BENCH_MAX_SIZE is the folder's limit in MiB. BELFRY_BENCH_FOR ends the writing early.
func BenchmarkLongRun(b *testing.B) {
	br, cl := startIdle(b)
	names, deletable := topic.Names{}, Offsets{}
	for _, s := range topic.Settings(names, []string{"a"}, topic.DefaultShards, 1) {
		if s.Name == names.Runs("a") {
			s.Partitions = topic.DefaultShards // so that each run of a transaction has its own marker
		}
		create(b, cl, s.Name, s.Partitions, s.Config)
	}
	for _, name := range []string{names.Events(), names.Runs("a"), names.Output("a")} {
		deletable[name] = map[int32]int64{}
		for p := range topic.DefaultShards {
			deletable[name][p] = math.MaxInt64
		}
	}
	c, f := cleanerOf(br, Positions{Deletable: deletable}), newFeed(b, br)
	mib, _ := strconv.ParseInt(os.Getenv("BELFRY_BENCH_MAX_SIZE"), 10, 64)
	most, _ := time.ParseDuration(os.Getenv("BELFRY_BENCH_FOR"))
	c.MaxSize = mib << 20
	began, runs := time.Now(), 0
	fmt.Println("    runs  day  batches  heap MB  peak RSS MB  disk MB")
	for b.Loop() {
		if most > 0 && time.Since(began) > most {
			continue
		}
		if runs++; runs%int(topic.DefaultShards) == 0 {
			f.write()
		}
		if runs%3600 == 0 {
			require.NoError(b, br.writeCheckpoint())
			require.NoError(b, br.expire(b.Context(), f.now))
			require.NoError(b, c.clean(b.Context(), f.now))
		}
		if runs%86400 == 0 {
			fmt.Printf("%8d %4d %8d %8d %12d %8d\n", runs, runs/86400, indexedBatches(br), liveHeap()/1e6, peakRSS(b)/1e6, folderSize(br.data())/1e6)
		}
	}
	b.ReportMetric(float64(runs), "runs")
	require.NoError(b, br.Close())
	measureStart(b, br.o.Dir, "shutdown")
	require.NoError(b, os.Remove(filepath.Join(br.data(), disk.CleanFile)))
	measureStart(b, br.o.Dir, "crash")
}

func measureStart(b *testing.B, dir, after string) {
	debug.FreeOSMemory()
	peakRSS(b)
	began := time.Now()
	br, err := Start(context.Background(), Options{Dir: dir})
	require.NoError(b, err)
	fmt.Printf("start after a %s: %d MB in %.1f s, peak RSS %d MB\n", after, folderSize(br.data())/1e6, time.Since(began).Seconds(), peakRSS(b)/1e6)
	require.NoError(b, br.Close())
}

func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// peakRSS returns the most bytes that the process has had since the last call. It needs Linux.
func peakRSS(b *testing.B) (size int64) {
	status, err := os.ReadFile("/proc/self/status")
	require.NoError(b, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &size)
	require.NoError(b, err)
	require.NoError(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0))
	return size << 10
}

// feed writes the batches that `belfry up` with two clusters writes for a run of `echo` and in a
// second: 6 in events, 2 in runs, 1 in output, 2 in control and 4 in members, markers included.
// It adds 2 in state, which is more than checkpoints write.
// They are not compressed.
type feed struct {
	conn    *rawClient
	now     time.Time
	n       int
	pid     int64
	epoch   int16
	request *kmsg.ProduceRequest
}

func newFeed(b *testing.B, br *Broker) *feed {
	f := &feed{conn: member(b, br), now: time.Now().UTC(), request: kmsg.NewPtrProduceRequest()}
	require.NoError(b, f.conn.conn.SetDeadline(time.Time{}))
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 4, new("feed"), 60_000
	resp := f.conn.ask(req).(*kmsg.InitProducerIDResponse)
	require.Zero(b, resp.ErrorCode)
	f.pid, f.epoch = resp.ProducerID, resp.ProducerEpoch
	f.request.Version, f.request.Acks, f.request.TransactionID = 12, -1, req.TransactionalID
	return f
}

// at returns a time shortly after now, with the digits that make real ones hard to compress.
func (f *feed) at() string { return f.now.Add(rand.N(100 * time.Millisecond)).Format(time.RFC3339Nano) }

// write writes one run for each shard, in two transactions.
func (f *feed) write() {
	var later []func()
	for shard := range topic.DefaultShards {
		f.now, f.n = f.now.Add(time.Second), f.n+1
		n, job, due := strconv.Itoa(f.n), "report-"+strconv.Itoa(f.n%64), f.now.Format(time.RFC3339)
		hex, fence := fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()), strconv.Itoa(1798308871642991+f.n)
		id := hex[:8] + "-" + hex[8:12] + "-" + hex[12:16] + "-" + hex[16:20] + "-" + hex[20:]
		about := `"job":"` + job + `","run":"` + id + `","cluster":"cluster-a","due":"` + due + `","attempt":1,"fence":` + fence + `,"trigger":"schedule"`
		event := func(kind string, transactional bool, rest string) {
			f.add("events", shard, transactional, job, `{"v":1,"type":"`+kind+`",`+about+`,"at":"`+f.at()+`",`+rest+`}`)
		}
		const worker = `"by":"up-cluster-a","incarnation":1798308870596457692`
		event("enqueued", true, `"by":"up","not_before":"`+due+`","version":"21aa0aef4046","step":`+n+`,"read":`+n)
		f.add("runs.a", shard, true, id, `{"v":1,`+about+`,"not_before":"`+due+`","staged_at":"`+f.at()+
			`","shard":1,"command":["/bin/sh","-c","echo \"processed $RANDOM rows\""],"on_lost":"fail"}`)
		f.add("state", shard, true, job, `{"v":2,"version":"21aa0aef4046","through":"`+due+`","active":[{`+about+`,"state":"queued"}],"step":`+n+`}`)
		for _, name := range []string{"up", "up", "up-cluster-a", "up-cluster-b"} {
			f.add("members", 0, false, name, `{"v":1,"id":"`+name+`","role":"scheduler","incarnation":1798308624417480486,"seq":`+n+`,"at":"`+f.at()+
				`","host":"vm","version":"v1.0.0","started_at":"2026-12-26T18:10:24.417480486Z","zones":"2025c","lanes":1,"shards":[0,1,2,3,4,5,6,7]}`)
		}
		for p, cluster := range []string{"cluster-a", "cluster-b"} {
			f.add("control", int32(p), false, cluster, `{"v":1,"type":"free","at":"`+f.at()+`","cluster":"`+cluster+`","free_slots":8,"free_retry_slots":2,"free_heavy_slots":2}`)
		}
		later = append(later, func() {
			event("claimed", true, worker+`,"beat":`+n+`,"claim":`+n)
			event("starting", false, worker)
			event("finished", false, worker+`,"outcome":{"state":"succeeded","exit_code":0,"started_at":"`+f.at()+`","ended_at":"`+f.at()+
				`","cpu_ms":1,"output_bytes":25,"tail":"processed `+hex[:5]+` rows\n"}`)
			f.add("output.a", shard%topic.DefaultQueuePartitions, false, id, `{"v":1,"run":"`+id+`","attempt":1,"fence":`+fence+`,"seq":0,"at":"`+f.at()+
				`","stream":"stdout","data":"cHJvY2Vzc2VkICByb3dzIGluIDEy`+hex[5:11]+`==","last":true}`)
		})
	}
	f.commit()
	for _, add := range later {
		add()
	}
	f.commit()
}

// add adds a batch of one record to the request. kfake accepts several for a partition.
func (f *feed) add(name string, partition int32, transactional bool, key, value string) {
	b := kmsg.RecordBatch{
		FirstTimestamp: f.now.UnixMilli(), MaxTimestamp: f.now.UnixMilli(), ProducerID: -1, NumRecords: 1,
		Records: disk.AppendRecord(nil, kmsg.Record{Key: []byte(key), Value: []byte(value)}),
	}
	if transactional {
		b.Attributes, b.ProducerID, b.ProducerEpoch = disk.AttrTxn, f.pid, f.epoch
	}
	f.request.Topics = append(f.request.Topics, kmsg.ProduceRequestTopic{
		Topic: name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: disk.Seal(b)}},
	})
}

func (f *feed) commit() {
	for _, t := range f.conn.ask(f.request).(*kmsg.ProduceResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				f.conn.t.Fatalf("writing to %s: code %d", t.Topic, p.ErrorCode)
			}
		}
	}
	f.request.Topics = f.request.Topics[:0]
	end := &kmsg.EndTxnRequest{Version: 5, TransactionalID: "feed", ProducerID: f.pid, ProducerEpoch: f.epoch, Commit: true}
	resp := f.conn.ask(end).(*kmsg.EndTxnResponse)
	require.Zero(f.conn.t, resp.ErrorCode)
	f.pid, f.epoch = resp.ProducerID, resp.ProducerEpoch
}
