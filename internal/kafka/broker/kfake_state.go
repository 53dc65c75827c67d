package broker

import (
	"encoding/hex"
	"errors"
	"io"
	"math"
	"reflect"
	"slices"
	"sync"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// kfake keeps 72 bytes in memory for every batch, and has no way to load a segment
// again after it was rewritten, short of a restart that drops all connections. So this
// file, and no other, changes kfake's unexported fields (data.go, txns.go and cluster.go
// at the pinned commit). The tests use each of them, and panic if one is renamed.

// field returns a field of a struct or of a pointer to one, in a form that can be set.
func field(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		f := reflect.Indirect(v).FieldByName(name)
		v = reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
	}
	return v
}

// exclusive calls do with the kfake.Cluster on the broker's goroutine, so that no request
// is handled meanwhile. do must not call methods of the cluster.
func (b *Broker) exclusive(do func(cluster reflect.Value)) {
	cluster, done := reflect.ValueOf(b.cluster), make(chan struct{})
	field(cluster, "adminCh").Interface().(chan func()) <- func() {
		defer close(done)
		do(cluster)
	}
	<-done
}

// unlessStopped is like exclusive, but does nothing once the broker has stopped.
func (b *Broker) unlessStopped(do func(cluster reflect.Value)) {
	cluster, done := reflect.ValueOf(b.cluster), make(chan struct{})
	select {
	case field(cluster, "adminCh").Interface().(chan func()) <- func() {
		defer close(done)
		do(cluster)
	}:
		<-done
	case <-b.front.Done():
	}
}

// tryCloseCluster closes kfake, unless one of the guards is looking at a request. kfake would save its
// snapshots meanwhile and then still write that request, and the next start would find the folder damaged.
func (b *Broker) tryCloseCluster() (closed bool) {
	b.exclusive(func(cluster reflect.Value) {
		if inGuard(cluster) {
			return
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			b.cluster.Close()
		}()
		// Close saves on this goroutine. Returning before that would let the next request in.
		admin := field(cluster, "adminCh").Interface().(chan func())
		for !closed {
			select {
			case do := <-admin:
				do()
			case <-done:
				closed = true
			}
		}
	})
	return closed
}

// inGuard reports whether kfake waits for a control function. It holds the lock from the function's end until it has the result.
func inGuard(cluster reflect.Value) bool {
	lock := field(cluster, "controlMu").Addr().Interface().(*sync.Mutex)
	if !lock.TryLock() {
		return true
	}
	defer lock.Unlock()
	return !field(cluster, "currentControl").IsNil()
}

// eachPartition calls see with every partData.
func (b *Broker) eachPartition(see func(partData reflect.Value)) {
	b.exclusive(func(cluster reflect.Value) {
		for _, partitions := range field(cluster, "data", "tps").Seq2() {
			for _, data := range partitions.Seq2() {
				see(data)
			}
		}
	})
}

// fullSize is a size of an active segment at which kfake begins the next one before it writes.
const fullSize = math.MaxInt64

// roll ends the active segments that have at least size bytes, whatever segment.bytes says.
// Each stays active until its partition gets another batch.
func (b *Broker) roll(size int64) {
	b.eachPartition(func(data reflect.Value) { rollPartition(data, size) })
}

func rollPartition(data reflect.Value, size int64) {
	if all := field(data, "segments"); all.Len() > 0 {
		if active := field(all.Index(all.Len()-1), "size"); active.Int() >= size {
			active.SetInt(fullSize)
		}
	}
}

// restoreSizes undoes what roll did to the sizes, which kfake saves when it stops.
func (b *Broker) restoreSizes() {
	b.eachPartition(func(data reflect.Value) {
		for _, segment := range field(data, "segments").Seq2() {
			if size, index := field(segment, "size"), field(segment, "index"); size.Int() == fullSize && index.Len() > 0 {
				last := index.Index(index.Len() - 1)
				size.SetInt(field(last, "segPos").Int() + field(last, "nbytes").Int())
			}
		}
	})
}

// closeActiveReaders runs on the broker's goroutine, after a spare file has replaced an active segment. kfake may have
// opened the old file for reading before its first write, and would use it again once the segment has ended.
func (b *Broker) closeActiveReaders() {
	for _, partitions := range field(reflect.ValueOf(b.cluster), "data", "tps").Seq2() {
		for _, data := range partitions.Seq2() {
			all := field(data, "segments")
			if all.Len() == 0 {
				continue
			}
			reader := field(all.Index(all.Len()-1), "readFile")
			if file, open := reflect.TypeAssert[io.Closer](reader); open {
				_ = file.Close() // it was only read
				reader.SetZero()
			}
		}
	}
}

// errChanged means that a client has deleted records or the topic during a rewrite.
var errChanged = errors.New("the partition has changed meanwhile")

// swapSegments calls commit, which puts the new segment of r on disk, and then makes kfake
// use that in place of the old ones. Fetches see either the old segments or the new one.
func (b *Broker) swapSegments(r *disk.Rewrite, commit func() error) (err error) {
	b.exclusive(func(cluster reflect.Value) {
		data, from := findSegments(cluster, r)
		if err = errChanged; from < 0 {
			return
		}
		if err = commit(); err != nil {
			return
		}
		all, to, size := field(data, "segments"), from+len(r.Bases), field(data, "nbytes")
		for _, old := range all.Slice(from, to).Seq2() {
			if file, open := reflect.TypeAssert[io.Closer](field(old, "readFile")); open {
				_ = file.Close() // it was only read
			}
			for _, meta := range field(old, "index").Seq2() {
				size.SetInt(size.Int() - field(meta, "nbytes").Int())
			}
		}
		size.SetInt(size.Int() + int64(len(r.Content)))
		segments := reflect.AppendSlice(reflect.Zero(all.Type()), all.Slice(0, from+1))
		segments.Index(from).SetZero()
		describeSegment(segments.Index(from), r.Content)
		all.Set(reflect.AppendSlice(segments, all.Slice(to, all.Len())))
		updateTimestamps(data)
		forgetAborted(field(data, "abortedTxns"), r.End)
	})
	return err
}

// findSegments returns the partData of r and the position of r's first segment in it. That is
// -1 if one of r's segments is gone or active.
func findSegments(cluster reflect.Value, r *disk.Rewrite) (data reflect.Value, from int) {
	name := reflect.ValueOf(r.Topic.Name)
	id := field(cluster, "data", "t2id").MapIndex(name)
	if !id.IsValid() || id.Convert(reflect.TypeFor[[16]byte]()).Interface() != [16]byte(r.Topic.ID) {
		return data, -1
	}
	data = field(cluster, "data", "tps").MapIndex(name).MapIndex(reflect.ValueOf(r.Partition.Number))
	var bases []int64
	for _, segment := range field(data, "segments").Seq2() {
		bases = append(bases, field(segment, "base").Int())
	}
	from = slices.Index(bases, r.Bases[0])
	if to := from + len(r.Bases); from < 0 || to >= len(bases) || !slices.Equal(bases[from:to], r.Bases) {
		return data, -1
	}
	return data, from
}

// describeSegment fills an empty segmentInfo as kfake's loadSegmentBatches does.
func describeSegment(segment reflect.Value, content []byte) {
	set := func(v reflect.Value, values map[string]int64) {
		for name, n := range values {
			field(v, name).SetInt(n)
		}
	}
	batches, _ := disk.Split(content)
	index := field(segment, "index")
	index.Set(reflect.MakeSlice(index.Type(), len(batches), len(batches)))
	position, newest := int64(0), int64(-1)
	for i, b := range batches {
		set(index.Index(i), map[string]int64{
			"firstOffset": b.FirstOffset(), "lastOffsetDelta": b.NextOffset() - 1 - b.FirstOffset(), "numRecords": int64(b.Records()),
			"firstTimestamp": b.FirstTimestamp(), "maxTimestamp": b.MaxTimestamp(), "maxEarlierTimestamp": max(newest, b.MaxTimestamp()),
			"segPos": position, "nbytes": int64(len(b)), "producerID": b.PID(), "epoch": int64(b.LeaderEpoch()),
		})
		if position += int64(len(b)); b.MaxTimestamp() > newest {
			newest = b.MaxTimestamp()
			field(segment, "maxBatch").Set(index.Index(i))
		}
	}
	first, last := batches[0], batches[len(batches)-1]
	set(segment, map[string]int64{
		"base": first.FirstOffset(), "endOff": last.NextOffset(), "size": position, "maxTimestamp": newest,
		"minEpoch": int64(first.LeaderEpoch()), "maxEpoch": int64(last.LeaderEpoch()),
	})
}

// updateTimestamps computes the running maximum over the segments of a partData, by
// which ListOffsets searches.
func updateTimestamps(data reflect.Value) {
	newest := int64(math.MinInt64)
	for i, segment := range field(data, "segments").Seq2() {
		if at := field(segment, "maxTimestamp").Int(); at > newest {
			newest = at
			field(data, "maxTimestampSeg").SetInt(i.Int())
		}
		field(segment, "maxEarlierTimestamp").SetInt(newest)
	}
}

// forgetAborted removes the aborted transactions whose markers were before end. A reader that
// is told of one but gets no marker would drop the later transactions of the same producer.
func forgetAborted(aborted reflect.Value, end int64) {
	kept := reflect.Zero(aborted.Type())
	for _, txn := range aborted.Seq2() {
		if field(txn, "lastOffset").Int() >= end {
			kept = reflect.Append(kept, txn)
		}
	}
	aborted.Set(kept)
}

// forgetProducers removes the producers without a transactional ID for which expired is true.
// kfake would keep them for ever, and accepts their next batch with any sequence number.
func (b *Broker) forgetProducers(expired func(pid int64) bool) {
	b.exclusive(func(cluster reflect.Value) {
		all := field(cluster, "pids", "ids")
		for pid, producer := range all.Seq2() {
			if field(producer, "txid").String() == "" && expired(pid.Int()) {
				all.SetMapIndex(pid, reflect.Value{})
			}
		}
	})
}

// lastEpoch is the epoch after which kfake gives a producer a new ID.
const lastEpoch = math.MaxInt16 - 1

// beforeTimeout runs on the broker's goroutine, just before kfake increases the epoch of a transaction that has timed out and aborts it.
// At lastEpoch, kfake replaces the producer, aborts the new one, and finds the old transaction again, for ever. With a lower epoch, the
// second round aborts it. The old ID is unknown by then, so its client stays fenced.
func (b *Broker) beforeTimeout() {
	pids := field(reflect.ValueOf(b.cluster), "pids")
	for producer := range field(pids, "txs").Seq() {
		replaced := !field(pids, "ids").MapIndex(field(producer, "id")).IsValid()
		if replaced {
			field(producer, "epoch").SetInt(lastEpoch - 1)
		}
	}
}

// forgetRequests frees the last request of every connection, also of closed ones, that the
// functions of guard have seen. kfake only needs them for functions that sleep or see fetches.
func (b *Broker) forgetRequests() {
	b.exclusive(func(cluster reflect.Value) {
		for _, controls := range field(cluster, "control").Seq2() {
			for _, control := range controls.Seq2() {
				field(control, "lastReq").Clear()
			}
		}
	})
}

// transactionOf returns the transactional ID of a producer, or "" if it has none. It may be
// called while the broker stops, and then knows no producer.
func (b *Broker) transactionOf(pid int64) (id string, known bool) {
	b.unlessStopped(func(cluster reflect.Value) {
		if producer := field(cluster, "pids", "ids").MapIndex(reflect.ValueOf(pid)); producer.IsValid() {
			id, known = field(producer, "txid").String(), true
		}
	})
	return id, known
}

// logEnds returns how far the partitions go. It may be called while the broker stops, and then returns nil.
func (b *Broker) logEnds() (ends logEnds) {
	b.unlessStopped(func(cluster reflect.Value) {
		ends = logEnds{}
		for name, partitions := range field(cluster, "data", "tps").Seq2() {
			for number, data := range partitions.Seq2() {
				end := logEnd{topic: name.String(), number: int32(number.Int()), next: field(data, "highWatermark").Int()}
				for _, segment := range field(data, "segments").Seq2() {
					end.bases = append(end.bases, field(segment, "base").Int())
				}
				if len(end.bases) > 0 {
					ends[data.Interface()] = end
				}
			}
		}
	})
	return ends
}

// positions returns how far the partitions and the groups are. It may be called while the broker stops, and then returns nil.
func (b *Broker) positions() (all repair.Positions) {
	b.unlessStopped(func(cluster reflect.Value) {
		all = repair.Positions{}
		ids := map[string]string{}
		for name, id := range field(cluster, "data", "t2id").Seq2() {
			raw := id.Convert(reflect.TypeFor[[16]byte]()).Interface().([16]byte)
			ids[name.String()] = hex.EncodeToString(raw[:])
		}
		for name, partitions := range field(cluster, "data", "tps").Seq2() {
			bulk := b.o.Bulk(name.String())
			for number, data := range partitions.Seq2() {
				if field(data, "segments").Len() > 0 {
					key := repair.PositionKey{TopicID: ids[name.String()], Partition: int32(number.Int())}
					all[key] = repair.Position{PositionKey: key, Offset: field(data, "highWatermark").Int(), Bulk: bulk}
				}
			}
		}
		for group, state := range field(cluster, "groups", "gs").Seq2() {
			for name, partitions := range field(state, "commits").Seq2() {
				for number, commit := range partitions.Seq2() {
					key := repair.PositionKey{Group: group.String(), TopicID: ids[name.String()], Partition: int32(number.Int())}
					all.SetOffset(key, field(commit, "offset").Int(), field(commit, "metadata").Interface().(*string))
				}
			}
		}
	})
	return all
}

// checkFiles puts checkedFS around kfake's file system. No other package can implement kfake's interface, because a
// method returns an unexported type. But interfaces with the same methods have the same layout, which a test checks.
func (b *Broker) checkFiles() {
	b.exclusive(func(cluster reflect.Value) {
		files := (*kfakeFS)(field(cluster, "fs").Addr().UnsafePointer())
		*files = checkedFS{kfakeFS: *files, b: b}
		// The linker sees no call of OpenFile with this result type, and drops the method unless it is asked for by name.
		_ = reflect.ValueOf(*files).MethodByName("OpenFile")
	})
}
