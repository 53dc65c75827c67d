package sim

import (
	"slices"
	"sort"
	"time"
)

// record is a record in a partition, or the marker at the end of a transaction.
type record struct {
	offset int64
	key    string
	value  any // nil for a tombstone
	txn    *transaction
	marker bool
	// at is the timestamp of a heartbeat, and written the true time at which the record was appended.
	at, written time.Time
}

// partition is the log of a partition.
type partition struct {
	w     *world
	topic string
	id    int32
	// replicas contains the brokers that hold it.
	replicas []int
	recs     []record
	// expired has the records before the offset start, which only the judge can still read.
	expired []record
	start   int64
	end     int64 // the next offset
	high    int64 // the high watermark; only records below it are replicated and can be read
	shown   time.Duration
	// open contains the transactions with records but no marker in this
	// partition, with their first offset.
	open    []openAt
	readers []*reader
	// unread is the time until which the fetches of its readers hang.
	unread time.Duration
}

type openAt struct {
	txn   *transaction
	first int64
}

// append writes records. It calls done when they are replicated. From then on
// they are acknowledged and can be read.
func (p *partition) append(txn *transaction, marker bool, done func(), recs ...record) {
	if txn != nil && !marker && !slices.ContainsFunc(p.open, func(o openAt) bool { return o.txn == txn }) {
		p.open = append(p.open, openAt{txn, p.end})
	}
	for _, r := range recs {
		r.offset, r.txn, r.marker, r.written = p.end, txn, marker, p.w.real(p.w.now)
		p.end++
		p.recs = append(p.recs, r)
	}
	end := p.end
	p.shown = max(p.w.now+p.w.replication(), p.shown)
	p.whenReplicated(func() {
		p.high = max(p.high, end)
		if marker {
			p.open = slices.DeleteFunc(p.open, func(o openAt) bool { return o.txn == txn })
		}
		for _, r := range p.readers {
			r.notify()
		}
		done()
	})
}

// whenReplicated calls do when all in-sync replicas have the current records.
func (p *partition) whenReplicated(do func()) {
	p.w.at(p.shown, func() {
		if p.stalled() {
			p.shown = max(p.shown, p.w.now+retryEvery)
			p.whenReplicated(do)
			return
		}
		do()
	})
}

// stable returns the offset up to which committed records can be read. It is
// the beginning of the first open transaction.
func (p *partition) stable() int64 {
	at := p.high
	for _, o := range p.open {
		at = min(at, o.first)
	}
	return at
}

// limit returns the offset up to which a reader can read.
func (p *partition) limit(committed bool) int64 {
	if committed {
		return p.stable()
	}
	return p.high
}

// between calls each for the visible records between two offsets.
func (p *partition) between(from, until int64, committed bool, each func(*record)) {
	i := sort.Search(len(p.recs), func(i int) bool { return p.recs[i].offset >= from })
	for ; i < len(p.recs) && p.recs[i].offset < until; i++ {
		r := &p.recs[i]
		if r.marker || committed && r.txn != nil && r.txn.state != txnCommitted {
			continue
		}
		each(r)
	}
}

// compact keeps only the latest stable record of each key. It keeps a tombstone
// until every reader has read it. A real broker keeps it for a day.
func (p *partition) compact() {
	stable := p.stable()
	read := stable
	for _, r := range p.readers {
		read = min(read, r.next)
	}
	latest := map[string]int64{}
	p.between(0, stable, true, func(r *record) { latest[r.key] = r.offset })
	kept := p.recs[:0]
	for _, r := range p.recs {
		grave := r.value == nil && r.offset < read
		if r.offset >= stable || latest[r.key] == r.offset && !r.marker && !grave {
			kept = append(kept, r)
		}
	}
	clear(p.recs[len(kept):])
	p.recs = kept
}

// expire deletes all records, as the retention does during a long stop.
func (p *partition) expire() {
	p.expired, p.recs, p.start = append(p.expired, p.recs...), nil, p.end
}

// ever calls each for all committed records, including the expired ones.
func (p *partition) ever(each func(*record)) {
	all := partition{recs: slices.Concat(p.expired, p.recs)}
	all.between(0, p.high, true, each)
}

// drop deletes all records except the last ones.
func (p *partition) drop(keep int) {
	if over := len(p.recs) - keep; over > 0 {
		p.recs = slices.Clone(p.recs[over:])
	}
}

// reader follows a partition for a node.
type reader struct {
	p         *partition
	n         *node
	next      int64
	committed bool
	closed    bool
	asked     bool
	// deliver receives the records of a fetch and the next offset.
	deliver func(recs []record, next int64)
}

func (p *partition) follow(r *reader) *reader {
	r.p = p
	p.readers = append(p.readers, r)
	r.notify()
	return r
}

func (r *reader) close() {
	r.closed = true
	r.p.readers = slices.DeleteFunc(r.p.readers, func(o *reader) bool { return o == r })
}

// notify lets the reader fetch soon if there are new records.
func (r *reader) notify() {
	if r.asked || r.closed || r.p.limit(r.committed) <= r.next {
		return
	}
	r.asked = true
	// The fetch is already waiting at the broker, so only the answer takes
	// time.
	r.n.answer(func() {
		r.asked = false
		if !r.closed {
			r.fetch()
		}
	})
}

func (r *reader) fetch() {
	if !r.n.reaches(r.p) || r.p.unread > r.p.w.now {
		r.asked = true
		r.n.after(retryEvery, func() {
			r.asked = false
			if !r.closed {
				r.fetch()
			}
		})
		return
	}
	until := r.p.limit(r.committed)
	var recs []record
	r.p.between(r.next, until, r.committed, func(x *record) { recs = append(recs, *x) })
	r.next = max(r.next, until)
	r.deliver(recs, r.next)
	r.notify()
}
