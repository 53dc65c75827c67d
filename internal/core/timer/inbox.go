package timer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// MaxOpenBytes bounds the memory for the requests of open transactions.
const MaxOpenBytes = 256 << 20

// Kind says how a record of the timers topic takes effect.
type Kind int

// A Plain request counts at once, and a Transactional one with the next Commit of its producer.
const (
	Plain Kind = iota
	Transactional
	Commit
	Abort
)

// Record is a request in the timers topic, or the marker that ends a transaction there.
type Record struct {
	Kind      Kind
	Partition int32
	Offset    int64
	Producer  int64
	Timestamp int64 // in milliseconds

	Request run.TimerRequest
	// Letter is what is written if the request is refused. It has a reason if the record is no request.
	Letter run.DeadLetter

	// committed is the offset at which it has taken effect, and read when the Inbox got it.
	committed int64
	read      time.Time
	// void says that a later request for its key was committed before it.
	void bool
}

// Name returns the timer that r is about.
func (r *Record) Name() Name { return Name{r.Request.Job, r.Request.Key} }

func (r *Record) size() int {
	const overhead = 800
	return overhead + 2*len(r.Letter.Value)
}

// Position says how far a partition is handled.
type Position struct {
	// From is where a new owner begins to read. No unhandled request lies before it.
	From int64 `json:"from"`
	// Commit and Offset name the next request: those have been handled that took effect before Commit, or
	// at Commit with a lower offset than Offset.
	Commit int64 `json:"commit"`
	Offset int64 `json:"offset"`
}

// Cursor has the position in each partition of the timers topic.
type Cursor map[int32]Position

// Inbox turns the records of the timers topic into committed requests. It reads them uncommitted, because
// one transaction that an application leaves open would stop a committed read for all others. For each
// key, the request that is last in the log still wins.
type Inbox struct {
	// cursor has, as From, how far each partition was read.
	cursor Cursor
	open   map[producer]*transaction
	byName map[Name][]*Record // the requests in open
	bytes  int
	ready  []*Record
}

type producer struct {
	partition int32
	id        int64
}

type transaction struct {
	records []*Record
	// cut says that its last record stands for all further ones, which had no room.
	cut bool
}

// NewInbox returns an inbox that takes the records from the cursor on.
func NewInbox(from Cursor) *Inbox {
	in := &Inbox{cursor: Cursor{}, open: map[producer]*transaction{}, byName: map[Name][]*Record{}}
	maps.Copy(in.cursor, from)
	return in
}

// Add takes the next record. For a marker, it returns the requests of the transaction that has ended.
func (in *Inbox) Add(r *Record, now time.Time) (ended []*Record) {
	by := producer{r.Partition, r.Producer}
	switch r.Kind {
	case Plain:
		in.commit(r, r.Offset)
	case Transactional:
		r.read = now
		in.hold(by, r)
	case Commit, Abort:
		ended = cmp.Or(in.open[by], &transaction{}).records
		delete(in.open, by)
	}
	for _, e := range ended {
		in.bytes -= e.size()
		others := slices.DeleteFunc(in.byName[e.Name()], func(o *Record) bool { return producer{o.Partition, o.Producer} == by })
		if delete(in.byName, e.Name()); len(others) > 0 {
			in.byName[e.Name()] = others
		}
		if r.Kind == Commit && !e.void {
			in.commit(e, r.Offset)
		}
	}
	return ended
}

func (in *Inbox) hold(by producer, r *Record) {
	x := cmp.Or(in.open[by], &transaction{})
	if in.open[by] = x; x.cut {
		return
	}
	if x.cut = in.bytes >= MaxOpenBytes; x.cut {
		r.Letter.Reason = fmt.Sprintf("open transactions had more than %d MiB of requests, so this one and the rest of its transaction were refused; send them again in smaller ones", MaxOpenBytes>>20)
	}
	if x.records, in.bytes = append(x.records, r), in.bytes+r.size(); r.Letter.Reason == "" {
		in.byName[r.Name()] = append(in.byName[r.Name()], r)
	}
}

// commit makes r ready, unless an earlier owner has handled it.
func (in *Inbox) commit(r *Record, at int64) {
	for _, o := range in.byName[r.Name()] {
		o.void = o.void || r.Letter.Reason == "" && o.Partition == r.Partition && o.Offset < r.Offset
	}
	if p := in.cursor[r.Partition]; cmp.Or(cmp.Compare(at, p.Commit), cmp.Compare(r.Offset, p.Offset)) >= 0 {
		r.committed, in.ready = at, append(in.ready, r)
	}
}

// Read notes that all records of a partition before next were added.
func (in *Inbox) Read(partition int32, next int64) {
	p := in.cursor[partition]
	p.From = next
	in.cursor[partition] = p
}

// Empty reports whether no request is ready.
func (in *Inbox) Empty() bool { return len(in.ready) == 0 }

// Pop returns the next request that is ready, which counts as handled.
func (in *Inbox) Pop() *Record {
	r := in.ready[0]
	in.ready[0], in.ready = nil, in.ready[1:]
	in.cursor[r.Partition] = Position{From: in.cursor[r.Partition].From, Commit: r.committed, Offset: r.Offset + 1}
	return r
}

// OriginOf returns what orders r among the requests of other partitions.
func (in *Inbox) OriginOf(r *Record) Origin {
	if len(in.cursor) <= 1 {
		return Origin{}
	}
	return Origin{r.Partition, r.Timestamp}
}

// OpenSince returns since when an open transaction has had a request for a timer, and false if none has.
func (in *Inbox) OpenSince(n Name) (time.Time, bool) {
	if i := slices.IndexFunc(in.byName[n], func(r *Record) bool { return !r.void }); i >= 0 {
		return in.byName[n][i].read, true
	}
	return time.Time{}, false
}

// Cursor returns what a new owner needs to continue.
func (in *Inbox) Cursor() Cursor {
	c := maps.Clone(in.cursor)
	keep := func(r *Record) {
		if p := c[r.Partition]; r.Offset < p.From {
			p.From = r.Offset
			c[r.Partition] = p
		}
	}
	for _, x := range in.open {
		keep(x.records[0])
	}
	for _, r := range in.ready {
		keep(r)
	}
	return c
}
