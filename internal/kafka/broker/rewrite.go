package broker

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

// bounds says which part of a partition may be rewritten.
type bounds struct {
	start   int64     // records before this offset have been deleted
	erased  int64     // records before this offset are known to be in no segment
	pinned  int64     // batches from this offset on must stay as they are
	durable int64     // batches from this offset on may be lost in a power cut
	written time.Time // segments that were written after this must stay as they are
}

// rewrite replaces adjacent segments of a partition by one packed segment. That has their
// committed records with the same offsets, and neither markers nor aborted records. Of a
// compacted topic, it only has the last record of each key.
//
// Partitions are rewritten from their oldest segment on, so that no batch of a transaction
// is left without its marker.
type rewrite struct {
	bounds
	topic *topicEntry
	p     *partition
	bases []int64 // the old segments
	end   int64   // the first offset after them

	// extends means that the first of them is packed, and is copied.
	extends bool

	content []byte // the new segment
}

// nextRewrite returns the rewrite that is due, without its content, or nil. It never
// includes the active segment.
func nextRewrite(t *topicEntry, p *partition, within bounds) (*rewrite, error) {
	if r := nextErasure(t, p, within); r != nil {
		return r, nil
	}
	var sizes []int64
	dirty := -1 // the first segment that is not packed
	for i := 1; i < len(p.segments) && p.segments[i] <= within.pinned && p.segments[i] < within.durable; i++ {
		info, err := os.Stat(p.path(p.segments[i-1], ".dat"))
		if err != nil {
			return nil, err
		}
		if dirty < 0 {
			if packed, err := p.packed(t, p.segments[i-1]); err != nil {
				return nil, err
			} else if !packed {
				dirty = i - 1
			}
		}
		if dirty >= 0 && info.ModTime().After(within.written) {
			break
		}
		sizes = append(sizes, info.Size())
	}
	if dirty < 0 || dirty == len(sizes) {
		return nil, nil
	}
	r := &rewrite{bounds: within, topic: t, p: p}
	from, to := dirty, dirty+1
	switch {
	case t.compacted() && sum(sizes[dirty:]) < sum(sizes[:dirty])/2: // not worth reading all keys
		return nil, nil
	case t.compacted():
		from, to = 0, len(sizes)
	case dirty > 0 && sizes[dirty-1] < packedSegmentBytes:
		from, r.extends = dirty-1, true
	}
	r.bases, r.end = p.segments[from:to], p.segments[to]
	return r, nil
}

func sum(all []int64) (n int64) {
	for _, one := range all {
		n += one
	}
	return n
}

// packed reports whether a segment begins with a packed batch and has no transactions.
func (p *partition) packed(t *topicEntry, base int64) (bool, error) {
	f, err := os.Open(p.path(base, ".dat"))
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	_, codec := t.packedWith()
	first := make(batch, batchHeader)
	if _, err := io.ReadFull(f, first); err != nil || !first.packed(codec) {
		return false, err
	}
	idx, err := os.ReadFile(p.path(base, ".idx"))
	for e := range slices.Chunk(idx, indexEntrySize) {
		if !validEntry(e) || entryTransactional(e) {
			return false, nil
		}
	}
	return err == nil, err
}

// errOpen means that a transaction has not ended, or that its marker may not be on disk yet.
var errOpen = errors.New("a transaction is open")

// build computes the content.
func (r *rewrite) build(now time.Time) error {
	codec, _ := r.topic.packedWith()
	compressor, err := kgo.DefaultCompressor(codec)
	if err != nil {
		return err
	}
	k, bases := packer{compressor: compressor, next: r.bases[0]}, r.bases
	if r.extends {
		if err := r.eachBatch(bases[:1], func(b batch) error {
			k.content, k.next = append(k.content, b...), b.nextOffset()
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
	start := max(r.bases[0], r.start)
	err = r.eachCommitted(bases, aborted, func(b batch, records []*kgo.Record) {
		if k.epoch = b.leaderEpoch(); b.firstOffset() <= max(start, bases[0]) {
			k.timestamp = b.maxTimestamp()
		}
		for _, record := range records {
			if record.Offset < start || !keep(record) {
				continue
			}
			if k.open.NumRecords == 0 && record.Offset > start {
				k.cover(start + 1)
			}
			k.add(record)
		}
	})
	if k.open.NumRecords == 0 {
		k.cover(min(start+1, r.end))
	}
	k.cover(r.end)
	r.content = k.content
	return err
}

// filter returns a function that says which committed records are kept. A tombstone stays
// until the rewrite after the one that removes its key's other records, because somebody
// may just have read one of those.
func (r *rewrite) filter(aborted map[int64]bool, now time.Time) (func(*kgo.Record) bool, error) {
	if !r.topic.compacted() {
		return func(*kgo.Record) bool { return true }, nil
	}
	type last struct {
		offset     int64
		supersedes bool
	}
	keys := map[string]last{}
	err := r.eachCommitted(r.bases, aborted, func(_ batch, records []*kgo.Record) {
		for _, record := range records {
			if record.Key != nil {
				_, known := keys[string(record.Key)]
				keys[string(record.Key)] = last{record.Offset, known}
			}
		}
	})
	tombstones := r.topic.tombstonesBefore(now)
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
func (t *topicEntry) tombstonesBefore(now time.Time) int64 {
	keep := (24 * time.Hour).Milliseconds()
	if ms, err := strconv.ParseInt(t.Configs["delete.retention.ms"], 10, 64); err == nil {
		keep = ms
	}
	return now.UnixMilli() - keep
}

// aborted returns the first offsets of the aborted batches in the old segments from base on.
// It reads later segments as far as their transactions go.
func (r *rewrite) aborted(base int64) (map[int64]bool, error) {
	aborted, open := map[int64]bool{}, map[int64][]int64{}
	for _, base := range r.p.segments[slices.Index(r.p.segments, base):] {
		if base >= r.end && len(open) == 0 {
			break
		}
		raw, err := os.ReadFile(r.p.path(base, ".dat"))
		if err != nil {
			return nil, err
		}
		batches, valid := split(raw)
		for _, b := range batches {
			switch {
			case b.transactional() && b.firstOffset() < r.end:
				open[b.pid()] = append(open[b.pid()], b.firstOffset())
			case b.control() && b.firstOffset() < r.durable:
				if !b.commits() {
					for _, offset := range open[b.pid()] {
						aborted[offset] = true
					}
				}
				delete(open, b.pid())
			}
		}
		if valid < len(raw) && base != r.p.segments[len(r.p.segments)-1] { // the active one may be half written
			return nil, r.unreadable(base, valid)
		}
	}
	if len(open) > 0 {
		return nil, errOpen
	}
	return aborted, nil
}

func (r *rewrite) unreadable(base int64, from int) error {
	return fmt.Errorf("%w: %s is unreadable from byte %d on; stop \"belfry up\" and run \"belfry salvage\"", ErrDamaged, r.p.path(base, ".dat"), from)
}

// eachBatch calls see with the batches of some of the old segments. It fails at damage, which a
// rewrite would hide from inspect.
func (r *rewrite) eachBatch(bases []int64, see func(batch) error) error {
	for _, base := range bases {
		raw, err := os.ReadFile(r.p.path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, _ := split(raw)
		at, next, sparse := 0, base, false
		for _, b := range batches {
			if b.firstOffset() < next || b.firstOffset() > next && !sparse {
				break
			}
			if err := see(b); err != nil {
				return err
			}
			at, next, sparse = at+len(b), b.nextOffset(), r.topic.gapAfter(b)
		}
		if at < len(raw) || next != r.p.segments[slices.Index(r.p.segments, base)+1] {
			return r.unreadable(base, at)
		}
	}
	return nil
}

// eachCommitted is like eachBatch, but also passes the records of batches that are neither
// markers nor aborted.
func (r *rewrite) eachCommitted(bases []int64, aborted map[int64]bool, see func(batch, []*kgo.Record)) error {
	decompressor := kgo.DefaultDecompressor()
	return r.eachBatch(bases, func(b batch) error {
		if b.control() || aborted[b.firstOffset()] {
			see(b, nil)
			return nil
		}
		fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{DisableCRCValidation: true}, // split has checked it
			&kmsg.FetchResponseTopicPartition{RecordBatches: b}, decompressor, nil)
		if n := len(fetched.Records); fetched.Err != nil || n != int(b.records()) || n > 0 && fetched.Records[n-1].Offset >= b.nextOffset() {
			return fmt.Errorf("decoding the batch at offset %d: %w", b.firstOffset(), cmp.Or(fetched.Err, errors.New("its header does not match its records")))
		}
		see(b, fetched.Records)
		return nil
	})
}
