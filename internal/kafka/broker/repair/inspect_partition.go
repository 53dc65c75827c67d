package repair

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// partitionCheck reads the segments of a partition as one stream of batches.
type partitionCheck struct {
	*Inspection
	p     disk.Partition // its dir is a path within data
	topic *disk.TopicEntry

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

	isCut bool         // the rest was lost with an unsynced write
	kept  []disk.Batch // what is sound of the current segment
}

func (in *Inspection) checkPartition(t *disk.TopicEntry, number int32) {
	name := disk.PartitionName(t.Name, number)
	c := partitionCheck{Inspection: in, p: disk.Partition{Topic: t.Name, Number: number, Dir: name}, topic: t, next: -1}
	closed := c.snapshotEnd()
	c.durable = max(in.Checkpoint.Ends[name], closed)
	last := c.p.Path(0, ".dat")
	for _, base := range c.bases() {
		c.checkSegment(base)
		c.keepSegment()
		if c.isCut {
			return
		}
		last = c.p.Path(base, ".dat")
	}
	c.next = max(c.next, 0)
	switch {
	case c.broken != nil && c.torn && in.crashed && c.next >= c.durable: // repair cuts it
	case c.broken != nil && in.crashed:
		c.lose(max(c.durable, c.next+1)) // how much followed the checkpoint is unknown
	case c.broken != nil, c.next < c.durable:
		c.unreadable(last, "ends too early, or is missing", false)
		c.lose(max(c.durable, c.next))
	case in.Manifest != nil && closed > 0 && c.next > closed:
		in.Damage = append(in.Damage, c.damageIn(last, "ends with a wrong offset"))
	}
	c.keepSegment()
}

// snapshotEnd returns the end of the partition at the last proper shutdown, or 0.
func (c *partitionCheck) snapshotEnd() int64 {
	var snapshot disk.Snapshot
	name := filepath.Join(c.p.Dir, disk.SnapshotFile)
	if raw, ok := c.read(name, false); ok && disk.Unmarshal(raw, &snapshot) != nil {
		c.report(name, "is unreadable")
	}
	unsynced := c.synced != nil // a shutdown writes the snapshots before its last sync
	if c.reported(name) || snapshot.Start == snapshot.End || unsynced {
		return 0
	}
	return snapshot.End
}

// bases returns the base offsets of all segments of which there is any trace, ascending.
func (c *partitionCheck) bases() []int64 {
	var all []int64
	for _, extension := range []string{".dat", ".idx"} {
		bases, err := disk.Segments(filepath.Join(c.data, c.p.Dir), extension)
		if !errors.Is(err, fs.ErrNotExist) {
			c.err = cmp.Or(c.err, err)
		}
		all = append(all, bases...)
	}
	for name := range c.Manifest {
		var base int64
		if filepath.Dir(name) != c.p.Dir {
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
	name, index := c.p.Path(base, ".dat"), c.p.Path(base, ".idx")
	raw, problem := c.load(name)
	idx, incomplete := c.readAppended(index, false)
	if problem == "" && len(raw)+len(idx) == 0 || problem == missing && c.next < 0 && c.expired(idx) {
		return
	}
	if c.next < 0 {
		c.next = base
	}
	if problem != missing && base > c.next && c.unsynced() {
		c.cutAt(base, 0)
		return
	}
	if whole := withoutPartialEntries(idx); len(whole) < len(idx) || incomplete {
		idx, c.rewritten[index] = whole, whole
	}
	c.checkBatches(base, raw, idx, problem)
}

// checkBatches checks the content of a segment and of its index. problem is what went wrong while raw was read, or "".
func (c *partitionCheck) checkBatches(base int64, raw, idx []byte, problem string) {
	name, index := c.p.Path(base, ".dat"), c.p.Path(base, ".idx")
	// Entries belong to batches by their position, which is unknown after damage.
	i, aligned, onDisk := 0, true, written(idx)
	for s := range spans(raw, disk.SoundBatch) {
		// The CRC does not cover the start of a batch, so a short hole may only change its offset.
		wrong := !s.sound || disk.Batch(s.bytes).FirstOffset() < c.next
		if wrong && c.unsynced() && s.hasHole(raw) {
			c.cutAt(base, s.at)
			return
		}
		if !s.sound && !disk.Batch(s.bytes).Intact() {
			torn := s.torn(raw, disk.DeclaredBatch(s.bytes))
			if torn && c.unsynced() {
				c.cutAt(base, s.at)
				return
			}
			c.unreadable(name, s.problem(), torn)
			aligned = false
			continue
		}
		var entry []byte
		if aligned && !c.lostEntry(idx, i) {
			entry = disk.EntryAt(idx, i)
		}
		b := c.checkBatch(name, base, s, entry, raw[s.at+len(s.bytes):])
		i++
		absent := entry == nil || i*disk.IndexEntrySize > onDisk
		unwritten := c.crashed && b.FirstOffset() >= c.durable && absent
		if aligned && !unwritten && !b.IndexedBy(entry) {
			c.report(index, fmt.Sprintf("has no valid entry for offset %d", b.FirstOffset()))
		}
	}
	switch {
	case problem == readFailed && c.unsynced():
		c.cutAt(base, len(raw))
	case problem != "":
		c.unreadable(name, problem, false)
	case aligned && len(idx) > i*disk.IndexEntrySize && !c.crashed:
		c.unreadable(name, "is shorter than its index says", false)
	}
}

// expired reports whether an index is that of an expired segment. kfake removes it
// after the segment, so a crash may leave it.
func (c *partitionCheck) expired(idx []byte) bool {
	before, ok := c.topic.ExpiresBefore(time.Now())
	last := disk.EntryAt(idx, len(idx)/disk.IndexEntrySize-1)
	return ok && disk.ValidEntry(last) && disk.EntryTimestamp(last) < before
}

// checkBatch checks the fields of an intact batch that its CRC does not cover, and
// keeps it with the right ones. entry is its index entry, or nil, and rest what follows it in its file.
func (c *partitionCheck) checkBatch(name string, base int64, s span, entry, rest []byte) disk.Batch {
	b := disk.Batch(s.bytes)
	offset, epoch := b.FirstOffset(), b.LeaderEpoch()
	latest := int64(-1) // after a gap, only the next batch shows where this one belongs
	if c.sparse && offset != c.next && disk.SoundBatch(rest) > 0 {
		latest = disk.Batch(rest).FirstOffset() - (b.NextOffset() - offset)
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
	if disk.ValidEntry(entry) && !c.reported(c.p.Path(base, ".idx")) {
		epoch = disk.EntryEpoch(entry)
	}
	if !s.sound || offset != b.FirstOffset() || epoch != b.LeaderEpoch() {
		if d := c.damageIn(name, "has a batch with a damaged header"); !slices.Contains(c.Damage, d) {
			c.Damage = append(c.Damage, d)
		}
		b = bytes.Clone(b)
		binary.BigEndian.PutUint64(b, uint64(offset))
		binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
		binary.BigEndian.PutUint32(b[12:], uint32(epoch))
		b[16] = 2
	}
	c.kept = append(c.kept, b)
	c.next, c.sparse = b.NextOffset(), c.topic.GapAfter(b)
	return b
}

func (c *partitionCheck) damageIn(name, problem string) Damage {
	return Damage{File: disk.FileOf(name), Problem: problem, Topic: c.p.Topic, Partition: c.p.Number}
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
	c.Damage, c.broken = append(c.Damage, *c.broken), nil
	for c.next < end {
		b := disk.Filler(c.next, int32(min(end-c.next, math.MaxInt32)))
		c.kept, c.next = append(c.kept, b), b.NextOffset()
	}
}

// keepSegment writes the kept batches as a segment of the salvaged folder. repair adds its index.
func (c *partitionCheck) keepSegment() {
	if c.to != "" && len(c.kept) > 0 {
		c.keep(c.p.Path(c.kept[0].FirstOffset(), ".dat"), slices.Concat(c.kept...))
	}
	c.kept = nil
}
