package timer

import (
	"container/heap"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Table has the timers of one job: those that are pending, and those that have ended lately.
type Table struct {
	Job string
	// Epoch rises when the job is deleted. The timers of an earlier epoch do not fire, and readers
	// ignore them. Those that have ended only remember the IDs of their requests until they expire.
	Epoch int64

	byKey          map[string]*entry
	pending, ended queue
	store          *Store
}

// entry is a timer in memory.
type entry struct {
	// data is its key, followed by the value of its record.
	data string
	// when orders its queue: it is the time at which it may fire, or has ended, in milliseconds.
	when    int64
	index   int32
	keySize uint8
	ended   bool
}

// entryOverhead is about what an entry takes besides its data, with its places in the map and the queue.
const entryOverhead = 100

func (e *entry) key() string { return e.data[:e.keySize] }

// Pending returns the number of pending timers.
func (tb *Table) Pending() int { return len(tb.pending) }

// Ended returns the number of timers that have fired or were cancelled.
func (tb *Table) Ended() int { return len(tb.ended) }

// Get returns the timer of a key. Its story is empty if there is none.
func (tb *Table) Get(key string) Timer {
	e := tb.byKey[key]
	if e == nil {
		return Timer{Key: key}
	}
	t, _, _ := Decode(key, e.data[e.keySize:]) // it was encoded, or decoded once
	return t
}

// Put stores a timer that has changed.
func (tb *Table) Put(t *Timer) Write {
	w := Write{Name{tb.Job, t.Key}, t.Encode(tb.Epoch)}
	tb.put(t, t.Key+string(w.Value))
	return w
}

func (tb *Table) put(t *Timer, data string) {
	tb.store.remove(Name{tb.Job, t.Key})
	e := &entry{data: data, keySize: uint8(len(t.Key)), when: t.Last().At.UnixMilli(), ended: t.State() != StatePending}
	if e.ended {
		e.when = t.Last().Time.UnixMilli()
	}
	tb.byKey[e.key()] = e
	tb.store.bytes += int64(len(data) + entryOverhead)
	heap.Push(tb.queueOf(e), e)
}

func (tb *Table) queueOf(e *entry) *queue {
	if e.ended {
		return &tb.ended
	}
	return &tb.pending
}

func (tb *Table) remove(e *entry) Write {
	delete(tb.byKey, e.key())
	tb.store.bytes -= int64(len(e.data) + entryOverhead)
	heap.Remove(tb.queueOf(e), int(e.index))
	return Write{Name: Name{tb.Job, e.key()}}
}

// Next returns the pending timer that may fire first, and from when. It returns false if there is none.
func (tb *Table) Next() (key string, from time.Time, ok bool) {
	if len(tb.pending) == 0 {
		return "", from, false
	}
	return tb.pending[0].key(), time.UnixMilli(tb.pending[0].when).UTC(), true
}

// Reschedule sets from when a pending timer may fire. Its record does not change.
func (tb *Table) Reschedule(key string, from time.Time) {
	if e := tb.byKey[key]; e != nil && !e.ended {
		e.when = roundUp(from).UnixMilli()
		heap.Fix(&tb.pending, int(e.index))
	}
}

// Expire removes up to most ended timers: those older than KeepEnded, and the oldest beyond keep.
func (tb *Table) Expire(keep, most int, now time.Time) (removed []Write) {
	for len(removed) < most && len(tb.ended) > 0 && (len(tb.ended) > keep || tb.ended[0].when <= now.Add(-KeepEnded).UnixMilli()) {
		removed = append(removed, tb.remove(tb.ended[0]))
	}
	return removed
}

// Clear withdraws up to most pending timers, and returns them. A key that had ended before it was
// set again goes back to that end.
func (tb *Table) Clear(most int) (writes []Write, pending []Timer) {
	for len(writes) < most && len(tb.pending) > 0 {
		e := tb.pending[len(tb.pending)-1]
		t := tb.Get(e.key())
		pending = append(pending, t)
		if ended := t.beforeSet(); ended.State() != "" {
			writes = append(writes, tb.Put(&ended))
		} else {
			writes = append(writes, tb.remove(e))
		}
	}
	return writes, pending
}

// FindRequeue returns the pending timer as which a requeue waits.
func (tb *Table) FindRequeue(id run.ID) (Timer, bool) {
	for _, e := range tb.pending {
		if id != "" && strings.HasSuffix(e.data, string(id)) { // a record ends with the run of its last change
			t := tb.Get(e.key())
			return t, t.Last().Run == id
		}
	}
	return Timer{}, false
}

// queue is a heap of entries, the earliest first.
type queue []*entry

// Len implements heap.Interface.
func (q *queue) Len() int { return len(*q) }

// Less implements heap.Interface.
func (q *queue) Less(i, j int) bool { return (*q)[i].when < (*q)[j].when }

// Swap implements heap.Interface.
func (q *queue) Swap(i, j int) {
	all := *q
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = int32(i), int32(j)
}

// Push implements heap.Interface.
func (q *queue) Push(x any) {
	x.(*entry).index = int32(len(*q))
	*q = append(*q, x.(*entry))
}

// Pop implements heap.Interface.
func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last], *q = nil, (*q)[:last]
	return e
}
