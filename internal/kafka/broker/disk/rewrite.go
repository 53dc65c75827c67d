package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// packedSegmentBytes is the size up to which a packed segment takes in the next one.
const packedSegmentBytes = 4 << 20

// Bounds says which part of a partition may be rewritten.
type Bounds struct {
	Start   int64     // records before this offset have been deleted
	Erased  int64     // records before this offset are known to be in no segment
	Pinned  int64     // batches from this offset on must stay as they are
	Durable int64     // batches from this offset on may be lost in a power cut
	Written time.Time // segments that were written after this must stay as they are
}

// Rewrite replaces adjacent segments of a partition by one packed segment. That has their
// committed records with the same offsets, and neither markers nor aborted records. Of a
// compacted topic, it only has the last record of each key.
//
// Partitions are rewritten from their oldest segment on, so that no batch of a transaction
// is left without its marker.
type Rewrite struct {
	Bounds
	Topic     *TopicEntry
	Partition *Partition
	Bases     []int64 // the old segments
	End       int64   // the first offset after them

	// Extends means that the first of them is packed, and is copied.
	Extends bool

	Content []byte // the new segment
}

// NextRewrite returns the rewrite that is due, without its content, or nil. It never
// includes the active segment.
func NextRewrite(t *TopicEntry, p *Partition, within Bounds) (*Rewrite, error) {
	if r := nextErasure(t, p, within); r != nil {
		return r, nil
	}
	var sizes []int64
	dirty := -1 // the first segment that is not packed
	for i := 1; i < len(p.Segments) && p.Segments[i] <= within.Pinned && p.Segments[i] < within.Durable; i++ {
		info, err := os.Stat(p.Path(p.Segments[i-1], ".dat"))
		if err != nil {
			return nil, err
		}
		if dirty < 0 {
			if packed, err := p.packed(t, p.Segments[i-1]); err != nil {
				return nil, err
			} else if !packed {
				dirty = i - 1
			}
		}
		byWrongClock := info.ModTime().After(time.Now().Add(time.Minute))
		if dirty >= 0 && info.ModTime().After(within.Written) && !byWrongClock {
			break
		}
		sizes = append(sizes, info.Size())
	}
	if dirty < 0 || dirty == len(sizes) {
		return nil, nil
	}
	r := &Rewrite{Bounds: within, Topic: t, Partition: p}
	from, to := dirty, dirty+1
	switch {
	case t.Compacted() && sum(sizes[dirty:]) < sum(sizes[:dirty])/2: // not worth reading all keys
		return nil, nil
	case t.Compacted():
		from, to = 0, len(sizes)
	case dirty > 0 && sizes[dirty-1] < packedSegmentBytes:
		from, r.Extends = dirty-1, true
	}
	r.Bases, r.End = p.Segments[from:to], p.Segments[to]
	return r, nil
}

func sum(all []int64) (n int64) {
	for _, one := range all {
		n += one
	}
	return n
}

// packed reports whether a segment begins with a packed batch and has no transactions.
func (p *Partition) packed(t *TopicEntry, base int64) (bool, error) {
	f, err := os.Open(p.Path(base, ".dat"))
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	_, codec := t.packedWith()
	first := make(Batch, BatchHeader)
	if _, err := io.ReadFull(f, first); err != nil || !first.packed(codec) {
		return false, err
	}
	idx, err := os.ReadFile(p.Path(base, ".idx"))
	for e := range slices.Chunk(idx, IndexEntrySize) {
		if !ValidEntry(e) || entryTransactional(e) {
			return false, nil
		}
	}
	return err == nil, err
}

// ErrOpen means that a transaction has not ended, or that its marker may not be on disk yet.
var ErrOpen = errors.New("a transaction is open")

// Build computes the content.
func (r *Rewrite) Build(now time.Time) error {
	codec, _ := r.Topic.packedWith()
	compressor, err := kgo.DefaultCompressor(codec)
	if err != nil {
		return err
	}
	k, bases := Packer{Compressor: compressor, Next: r.Bases[0]}, r.Bases
	if r.Extends {
		if err := r.eachBatch(bases[:1], func(b Batch) error {
			k.Content, k.Next = append(k.Content, b...), b.NextOffset()
			return nil
		}); err != nil {
			return err
		}
		bases = bases[1:]
	}
	aborted, err := r.aborted(bases[0])
	if err != nil {
		return err
	}
	keep, err := r.filter(aborted, now)
	if err != nil {
		return err
	}
	// Readers conclude that nothing was deleted since a time if the search for that time ends
	// after the start of the log. So the first offset keeps a record, or gets a filler.
	start := max(r.Bases[0], r.Start)
	err = r.eachCommitted(bases, aborted, func(b Batch, records []*kgo.Record) {
		if k.epoch = b.LeaderEpoch(); b.FirstOffset() <= max(start, bases[0]) {
			k.timestamp = b.MaxTimestamp()
		}
		for _, record := range records {
			if record.Offset < start || !keep(record) {
				continue
			}
			if k.open.NumRecords == 0 && record.Offset > start {
				k.Cover(start + 1)
			}
			k.Add(record)
		}
	})
	if k.open.NumRecords == 0 {
		k.Cover(min(start+1, r.End))
	}
	k.Cover(r.End)
	r.Content = k.Content
	return err
}

// filter returns a function that says which committed records are kept. A tombstone stays
// until the rewrite after the one that removes its key's other records, because somebody
// may just have read one of those.
func (r *Rewrite) filter(aborted map[int64]bool, now time.Time) (func(*kgo.Record) bool, error) {
	if !r.Topic.Compacted() {
		return func(*kgo.Record) bool { return true }, nil
	}
	type last struct {
		offset     int64
		supersedes bool
	}
	keys := map[string]last{}
	err := r.eachCommitted(r.Bases, aborted, func(_ Batch, records []*kgo.Record) {
		for _, record := range records {
			if record.Key != nil {
				_, known := keys[string(record.Key)]
				keys[string(record.Key)] = last{record.Offset, known}
			}
		}
	})
	tombstones := r.Topic.tombstonesBefore(now)
	return func(record *kgo.Record) bool {
		if record.Key == nil {
			return true
		}
		l := keys[string(record.Key)]
		return l.offset == record.Offset && (record.Value != nil || l.supersedes || record.Timestamp.UnixMilli() >= tombstones)
	}, err
}

// tombstonesBefore returns the time, in milliseconds since 1970, before which
// tombstones are also removed.
func (t *TopicEntry) tombstonesBefore(now time.Time) int64 {
	keep := (24 * time.Hour).Milliseconds()
	if ms, err := strconv.ParseInt(t.Configs["delete.retention.ms"], 10, 64); err == nil {
		keep = ms
	}
	return now.UnixMilli() - keep
}

// aborted returns the first offsets of the aborted batches in the old segments from base on.
// It reads later segments as far as their transactions go.
func (r *Rewrite) aborted(base int64) (map[int64]bool, error) {
	aborted, open := map[int64]bool{}, map[int64][]int64{}
	for _, base := range r.Partition.Segments[slices.Index(r.Partition.Segments, base):] {
		if base >= r.End && len(open) == 0 {
			break
		}
		raw, err := os.ReadFile(r.Partition.Path(base, ".dat"))
		if err != nil {
			return nil, err
		}
		batches, valid := Split(raw)
		for _, b := range batches {
			switch {
			case b.Transactional() && b.FirstOffset() < r.End:
				open[b.PID()] = append(open[b.PID()], b.FirstOffset())
			case b.Control() && b.FirstOffset() < r.Durable:
				if !b.Commits() {
					for _, offset := range open[b.PID()] {
						aborted[offset] = true
					}
				}
				delete(open, b.PID())
			}
		}
		if valid < len(raw) && base != r.Partition.Segments[len(r.Partition.Segments)-1] { // the active one may be half written
			return nil, r.unreadable(base, valid)
		}
	}
	if len(open) > 0 {
		return nil, ErrOpen
	}
	return aborted, nil
}

func (r *Rewrite) unreadable(base int64, from int) error {
	return fmt.Errorf("%w: %s is unreadable from byte %d on; stop \"belfry up\" and run \"belfry salvage\"", ErrDamaged, r.Partition.Path(base, ".dat"), from)
}

// eachBatch calls see with the batches of some of the old segments. It fails at damage, which a
// rewrite would hide from inspect.
func (r *Rewrite) eachBatch(bases []int64, see func(Batch) error) error {
	for _, base := range bases {
		raw, err := os.ReadFile(r.Partition.Path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, _ := Split(raw)
		at, next, sparse := 0, base, false
		for _, b := range batches {
			if b.FirstOffset() < next || b.FirstOffset() > next && !sparse {
				break
			}
			if err := see(b); err != nil {
				return err
			}
			at, next, sparse = at+len(b), b.NextOffset(), r.Topic.GapAfter(b)
		}
		if at < len(raw) || next != r.Partition.Segments[slices.Index(r.Partition.Segments, base)+1] {
			return r.unreadable(base, at)
		}
	}
	return nil
}

// eachCommitted is like eachBatch, but also passes the records of batches that are neither
// markers nor aborted.
func (r *Rewrite) eachCommitted(bases []int64, aborted map[int64]bool, see func(Batch, []*kgo.Record)) error {
	decompressor := kgo.DefaultDecompressor()
	return r.eachBatch(bases, func(b Batch) error {
		if b.Control() || aborted[b.FirstOffset()] {
			see(b, nil)
			return nil
		}
		fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{DisableCRCValidation: true}, // split has checked it
			&kmsg.FetchResponseTopicPartition{RecordBatches: b}, decompressor, nil)
		if n := len(fetched.Records); fetched.Err != nil || n != int(b.Records()) || n > 0 && fetched.Records[n-1].Offset >= b.NextOffset() {
			return fmt.Errorf("decoding the batch at offset %d: %w", b.FirstOffset(), cmp.Or(fetched.Err, errors.New("its header does not match its records")))
		}
		see(b, fetched.Records)
		return nil
	})
}

// nextErasure returns the rewrite of a first segment that has deleted records, or nil.
func nextErasure(t *TopicEntry, p *Partition, within Bounds) *Rewrite {
	if len(p.Segments) < 2 || t.Compacted() {
		return nil
	}
	end := p.Segments[1]
	hasDeleted := p.Segments[0] < within.Start && within.Erased < within.Start
	if !hasDeleted || end > within.Pinned || end >= within.Durable {
		return nil
	}
	return &Rewrite{Bounds: within, Topic: t, Partition: p, Bases: p.Segments[:1], End: end}
}
