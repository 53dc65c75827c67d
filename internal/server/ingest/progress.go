package ingest

import (
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
)

// Progress says how far the history has read.
type Progress struct {
	// Total is the number of offsets that were in the topics when reading
	// began, or last started over. Done is how many of them were read. Ready
	// says that all of them were.
	Done, Total int64
	Ready       bool
	// Behind is how many offsets the history still has to read. BehindFor is
	// for how long this has not been 0, but at most the age of the latest
	// record in the history.
	Behind    int64
	BehindFor time.Duration
	// LastError says why the history does not advance, or is empty.
	LastError string
}

// topicPartition identifies a partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

// positions says how far the partitions were read.
type positions struct {
	next  map[topicPartition]int64 // the next offset
	from  map[topicPartition]int64 // the offset at which reading began, or last started over
	until map[topicPartition]int64 // the end of the partition at that time
	ends  map[topicPartition]int64 // the latest known end of the partition
	ready bool
	// looked says that until contains all partitions.
	looked bool
	// idle says that the last attempt to read returned nothing. gaps contains
	// partitions that do not advance although they have not reached their end.
	idle   bool
	gaps   map[topicPartition]gap
	newest time.Time // the time of the latest record
	whole  time.Time // when the history was last complete
}

// gap is a range of offsets at the end of a partition that contains no records,
// because they were compacted or aborted.
type gap struct {
	next, end int64
	looks     int
}

// gapLooks is how many looks must find the same gap, while there is nothing
// else to read, before the partition counts as read.
const gapLooks = 3

// ended processes the end offset of a partition, as reported by its leader.
func (r *positions) ended(p topicPartition, end int64) {
	r.ends[p] = end
	g := r.gaps[p]
	switch {
	case end <= r.next[p] || !r.idle:
		delete(r.gaps, p)
		return
	case g.looks == 0 || g.next != r.next[p]:
		g = gap{next: r.next[p], end: end}
	}
	if g.looks++; g.looks > gapLooks {
		r.next[p] = g.end
		delete(r.gaps, p)
		return
	}
	r.gaps[p] = g
}

// rewind starts over at the given offsets.
func (t *Ingester) rewind(offsets map[string]map[int32]int64) {
	t.positions = positions{next: map[topicPartition]int64{}, from: map[topicPartition]int64{}, until: map[topicPartition]int64{}, ends: map[topicPartition]int64{}, gaps: map[topicPartition]gap{}}
	for name, partitions := range offsets {
		for partition, at := range partitions {
			t.next[topicPartition{name, partition}] = at
		}
	}
	t.forget(t.next)
}

// passed is called for each record that was folded.
func (r *positions) passed(record *history.Record) {
	p := topicPartition{record.Topic, record.Partition}
	r.next[p] = max(r.next[p], record.Offset+1)
	if record.At.After(r.newest) {
		r.newest = record.At
	}
}

// settle returns true once: when everything has been read that was in the
// topics when reading began or last started over.
func (r *positions) settle() bool {
	if r.ready || !r.looked {
		return false
	}
	for p, until := range r.until {
		if r.next[p] < until {
			return false
		}
	}
	r.ready = true
	return true
}

// Progress returns how far the history has read.
func (t *Ingester) Progress() Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := Progress{Ready: t.ready, LastError: t.lastError}
	for at, until := range t.until {
		p.Total += until - t.from[at]
		p.Done += min(t.next[at], until) - t.from[at]
	}
	for at, end := range t.ends {
		p.Behind += max(0, end-t.next[at])
	}
	if p.Behind > 0 || !t.looked {
		since := t.whole
		if t.newest.After(since) {
			since = t.newest
		}
		if !since.IsZero() {
			p.BehindFor = max(0, time.Since(since))
		}
	}
	return p
}
