package broker

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitionCheck reads the segments of a partition as one stream of batches.
type partitionCheck struct {
	*inspection
	p     partition // its dir is a path within data
	topic *topicEntry

	// durable is the offset up to which the partition is known to have been on disk.
	durable int64
	// next is the offset that the next batch must have, or -1 before the first segment.
	next int64
	// sparse means that compaction may have left a gap after the last batch.
	sparse bool
	// broken is the first unreadable place since the last batch, or nil. torn means
	// that all such places look like interrupted writes.
	broken *Damage
	torn   bool

	kept []batch // what is sound of the current segment
}

func (in *inspection) checkPartition(t *topicEntry, number int32) {
	name := partitionName(t.Name, number)
	c := partitionCheck{inspection: in, p: partition{topic: t.Name, number: number, dir: name}, topic: t, next: -1}
	closed := c.snapshotEnd()
	c.durable = max(in.checkpoint.Ends[name], closed)
	last := c.p.path(0, ".dat")
	for _, base := range c.bases() {
		c.checkSegment(base)
		c.keepSegment()
		last = c.p.path(base, ".dat")
	}
	c.next = max(c.next, 0)
	switch {
	case c.broken != nil && c.torn && in.crashed && c.next >= c.durable: // repair cuts it
	case c.broken != nil && in.crashed:
		c.lose(max(c.durable, c.next+1)) // how much followed the checkpoint is unknown
	case c.broken != nil, c.next < c.durable:
		c.unreadable(last, "ends too early, or is missing", false)
		c.lose(max(c.durable, c.next))
	case in.manifest != nil && closed > 0 && c.next > closed:
		in.damage = append(in.damage, c.damageIn(last, "ends with a wrong offset"))
	}
	c.keepSegment()
}

// snapshotEnd returns the end of the partition at the last proper shutdown, or 0.
func (c *partitionCheck) snapshotEnd() int64 {
	var snapshot snapshot
	name := filepath.Join(c.p.dir, snapshotFile)
	if raw, ok := c.read(name, false); ok && json.Unmarshal(raw, &snapshot) != nil {
		c.report(name, "is unreadable")
	}
	if c.reported(name) || snapshot.Start == snapshot.End {
		return 0
	}
	return snapshot.End
}

// bases returns the base offsets of all segments of which there is any trace, ascending.
func (c *partitionCheck) bases() []int64 {
	var all []int64
	for _, extension := range []string{".dat", ".idx"} {
		bases, err := segments(filepath.Join(c.data, c.p.dir), extension)
		if !errors.Is(err, fs.ErrNotExist) {
			c.err = cmp.Or(c.err, err)
		}
		all = append(all, bases...)
	}
	for name := range c.manifest {
		var base int64
		if filepath.Dir(name) != c.p.dir {
			continue
		}
		if _, err := fmt.Sscanf(filepath.Base(name), "%d.dat", &base); err == nil {
			all = append(all, base)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (c *partitionCheck) checkSegment(base int64) {
	name, index := c.p.path(base, ".dat"), c.p.path(base, ".idx")
	raw, problem := c.load(name)
	idx, _ := c.read(index, false)
	if problem == "" && len(raw)+len(idx) == 0 || problem == missing && c.next < 0 && c.expired(idx) {
		return
	}
	if c.next < 0 {
		c.next = base
	}
	// Entries belong to batches by their position, which is unknown after damage.
	i, aligned, onDisk := 0, true, written(idx)
	for s := range spans(raw, soundBatch) {
		if !s.sound && !batch(s.bytes).intact() {
			c.unreadable(name, s.problem(), s.torn(raw, declaredBatch(s.bytes)))
			aligned = false
			continue
		}
		var entry []byte
		if aligned {
			entry = entryAt(idx, i)
		}
		b := c.checkBatch(name, base, s, entry, raw[s.at+len(s.bytes):])
		i++
		unwritten := c.crashed && b.firstOffset() >= c.durable && i*indexEntrySize > onDisk
		if aligned && !unwritten && !b.indexedBy(entry) {
			c.report(index, fmt.Sprintf("has no valid entry for offset %d", b.firstOffset()))
		}
	}
	switch {
	case problem != "":
		c.unreadable(name, problem, false)
	case aligned && len(idx) > i*indexEntrySize && !c.crashed:
		c.unreadable(name, "is shorter than its index says", false)
	}
}

// expired reports whether an index is that of an expired segment. kfake removes it
// after the segment, so a crash may leave it.
func (c *partitionCheck) expired(idx []byte) bool {
	before, ok := c.topic.expiresBefore(time.Now())
	last := entryAt(idx, len(idx)/indexEntrySize-1)
	return ok && validEntry(last) && entryTimestamp(last) < before
}

// checkBatch checks the fields of an intact batch that its CRC does not cover, and
// keeps it with the right ones. entry is its index entry, or nil, and rest what follows it in its file.
func (c *partitionCheck) checkBatch(name string, base int64, s span, entry, rest []byte) batch {
	b := batch(s.bytes)
	offset, epoch := b.firstOffset(), b.leaderEpoch()
	latest := int64(-1) // after a gap, only the next batch shows where this one belongs
	if c.sparse && offset != c.next && soundBatch(rest) > 0 {
		latest = batch(rest).firstOffset() - (b.nextOffset() - offset)
	}
	switch ahead := offset > c.next && offset-c.next <= math.MaxInt32; {
	case ahead && s.at == 0 && offset == base:
		c.unreadable(name, "does not continue the segment before it", false)
	case latest >= c.next && (!ahead || offset > latest):
		offset = latest
	case ahead && (c.sparse || c.broken != nil):
	default:
		offset = c.next
	}
	if c.broken != nil {
		c.lose(offset)
	}
	if validEntry(entry) && !c.reported(c.p.path(base, ".idx")) {
		epoch = entryEpoch(entry)
	}
	if !s.sound || offset != b.firstOffset() || epoch != b.leaderEpoch() {
		if d := c.damageIn(name, "has a batch with a damaged header"); !slices.Contains(c.damage, d) {
			c.damage = append(c.damage, d)
		}
		b = bytes.Clone(b)
		binary.BigEndian.PutUint64(b, uint64(offset))
		binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
		binary.BigEndian.PutUint32(b[12:], uint32(epoch))
		b[16] = 2
	}
	c.kept = append(c.kept, b)
	c.next, c.sparse = b.nextOffset(), c.topic.gapAfter(b)
	return b
}

func (c *partitionCheck) damageIn(name, problem string) Damage {
	return Damage{File: fileOf(name), Problem: problem, Topic: c.p.topic, Partition: c.p.number}
}

// unreadable notes a place without a sound batch. What follows decides whether it is damage.
func (c *partitionCheck) unreadable(name, problem string, torn bool) {
	if c.broken == nil {
		c.broken, c.torn = new(c.damageIn(name, problem)), true
	}
	c.torn = c.torn && torn
}

// lose reports the broken place, which had the offsets before end, and keeps a filler for them.
func (c *partitionCheck) lose(end int64) {
	c.broken.From, c.broken.Lost = c.next, end-c.next
	c.damage, c.broken = append(c.damage, *c.broken), nil
	for c.next < end {
		b := filler(c.next, int32(min(end-c.next, math.MaxInt32)))
		c.kept, c.next = append(c.kept, b), b.nextOffset()
	}
}

// filler returns a batch that takes the place of n offsets, so that none is used
// again and the next inspection finds no gap. It is an abort marker without a producer,
// which readers pass over like any other.
func filler(offset int64, n int32) batch { return seal(unsealedFiller(offset, n)) }

func unsealedFiller(offset int64, n int32) kmsg.RecordBatch {
	key := kmsg.ControlRecordKey{Type: kmsg.ControlRecordKeyTypeAbort}
	return kmsg.RecordBatch{
		FirstOffset: offset, Attributes: attrControl | attrTxn, LastOffsetDelta: n - 1,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1,
		Records: appendRecord(nil, kmsg.Record{OffsetDelta: n - 1, Key: key.AppendTo(nil), Value: new(kmsg.EndTxnMarker).AppendTo(nil)}),
	}
}

// keepSegment writes the kept batches as a segment of the salvaged folder. repair adds its index.
func (c *partitionCheck) keepSegment() {
	if c.to != "" && len(c.kept) > 0 {
		c.keep(c.p.path(c.kept[0].firstOffset(), ".dat"), slices.Concat(c.kept...))
	}
	c.kept = nil
}
