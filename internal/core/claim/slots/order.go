package slots

import (
	"cmp"
	"container/heap"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

const (
	// jumpMost is how far the two clocks may drift apart before the far runs are
	// ordered again.
	jumpMost = 100 * time.Millisecond
	// scanEvery is the least time between two looks at many runs that wait.
	scanEvery = 2 * time.Millisecond
	// fullScanDelay is added to it while all slots are taken and more than manyWaiting runs wait:
	// none of them could be announced, and each end of a command is a step.
	fullScanDelay, manyWaiting = 50 * time.Millisecond, 100
	// scanDelayPerRun is added too, so that a backlog of any size takes the same share of a core.
	scanDelayPerRun = 10 * time.Microsecond
)

// far is a heap of the held runs that are not due soon, with the earliest on top. Steps only look at its top,
// so thousands of staged runs cost them nothing. The runs are ordered by the monotonic clock, and set is the
// reading of both clocks from which those instants were computed.
type far struct {
	runs []*held.Run
	set  held.Now
	last *held.Run // the latest run, unless it is nil or has left
}

// Len implements heap.Interface.
func (f *far) Len() int { return len(f.runs) }

// Less implements heap.Interface.
func (f *far) Less(i, j int) bool { return f.runs[i].Slot.DueAt < f.runs[j].Slot.DueAt }

// Swap implements heap.Interface.
func (f *far) Swap(i, j int) {
	f.runs[i], f.runs[j] = f.runs[j], f.runs[i]
	f.runs[i].Slot.HeapIndex, f.runs[j].Slot.HeapIndex = int32(i), int32(j)
}

// Push implements heap.Interface.
func (f *far) Push(x any) {
	h := x.(*held.Run)
	h.Slot.HeapIndex = int32(len(f.runs))
	f.runs = append(f.runs, h)
	if f.last != nil && h.Slot.DueAt > f.last.Slot.DueAt {
		f.last = h
	}
}

// Pop implements heap.Interface.
func (f *far) Pop() any {
	last := len(f.runs) - 1
	h := f.runs[last]
	f.runs = slices.Delete(f.runs, last, last+1)
	h.Slot.HeapIndex = -1
	return h
}

// latest returns the run in the heap that is due last, or nil if it is empty. It is needed for each heartbeat,
// so the result is cached.
func (f *far) latest() *held.Run {
	if len(f.runs) == 0 {
		return nil
	}
	if f.last == nil || f.last.Slot.HeapIndex < 0 {
		f.last = slices.MaxFunc(f.runs, func(a, b *held.Run) int { return cmp.Compare(a.Slot.DueAt, b.Slot.DueAt) })
	}
	return f.last
}

// dueWithin counts the runs that are due within d in the subtree at index i of the heap, where 0 is the whole
// heap. It skips the subtrees that are due later. Heartbeats use it to predict the free slots.
func (f *far) dueWithin(i int, d time.Duration, now held.Now) int {
	if i >= len(f.runs) || f.runs[i].Slot.DueAt-now.Mono > d+jumpMost {
		return 0
	}
	n := f.dueWithin(2*i+1, d, now) + f.dueWithin(2*i+2, d, now)
	if f.runs[i].Due(now) <= d {
		n++
	}
	return n
}

// dueAt returns when h is due by the monotonic clock, or the largest duration if that would overflow. It is
// the key of the far heap, and is computed when h is inserted and after a jump of the wall clock.
func dueAt(h *held.Run, now held.Now) time.Duration {
	due := h.Due(now)
	if at := now.Mono + due; due < 0 || at >= now.Mono {
		return at
	}
	return math.MaxInt64 // later than the clock can tell
}

// nearAhead returns how long before its due time a run moves to near. It exceeds the time at which the run is
// announced by more than the wall clock may jump unnoticed.
func (q *Pool) nearAhead() time.Duration { return q.longestLead + 3*jumpMost }

// Insert adds a run that Decide is claiming to q. It goes into near if it is due soon or needs a confirmation,
// and otherwise into far.
func (q *Pool) Insert(h *held.Run, now held.Now) {
	q.bytes += h.Size
	h.Slot.HeapIndex = -1
	if h.Unconfirmed {
		q.unconfirmed++
	}
	h.Slot.DueAt = dueAt(h, now)
	if h.Unconfirmed || h.Slot.DueAt <= now.Mono+q.nearAhead() {
		q.insertNear(h)
		return
	}
	if len(q.far.runs) == 0 {
		q.far.set = now
	}
	heap.Push(&q.far, h)
}

// insertNear adds h to near, which stays sorted by due time. It is called for a new run that is due soon, and
// for one that moves over from far.
func (q *Pool) insertNear(h *held.Run) {
	i, _ := slices.BinarySearchFunc(q.near, h, compareDue)
	q.near = slices.Insert(q.near, i, h)
}

// Arrange moves the runs that are now due soon from far to near, and removes settled runs from taken and near.
// If the wall clock has jumped, it first sorts far again. It is called before a step, a claim, a limit or a
// heartbeat looks at the queue.
func (q *Pool) Arrange(now held.Now) {
	settled := func(h *held.Run) bool { return h.Stage == held.Settling }
	if q.settledTaken {
		q.taken = slices.DeleteFunc(q.taken, settled)
	}
	if q.settledNear {
		q.near = slices.DeleteFunc(q.near, settled)
	}
	q.settledTaken, q.settledNear = false, false
	jumped := now.Wall.Sub(q.far.set.Wall) - (now.Mono - q.far.set.Mono)
	if len(q.far.runs) > 0 && jumped.Abs() > jumpMost {
		for _, h := range q.far.runs {
			h.Slot.DueAt = dueAt(h, now)
		}
		heap.Init(&q.far)
		q.far.set, q.far.last = now, nil
	}
	var soon []*held.Run
	for len(q.far.runs) > 0 && q.far.runs[0].Slot.DueAt <= now.Mono+q.nearAhead() {
		soon = append(soon, heap.Pop(&q.far).(*held.Run))
	}
	slices.SortFunc(soon, compareDue) // the runs of a burst leave the heap in any order, and each would move thousands in near
	for _, h := range soon {
		q.insertNear(h)
	}
}

// promote moves the claimed runs that are due within lead from near to the fair queue, where they compete for
// slots. Grant calls it just before it gives slots out.
func (q *Pool) promote(lead time.Duration, now held.Now) {
	q.near = slices.DeleteFunc(q.near, func(h *held.Run) bool {
		if h.Stage != held.Waiting || h.Due(now) > lead {
			return false
		}
		q.fair.add(h)
		return true
	})
}

// Scans reports whether this step should go through all pending runs, to find those that have waited too long.
// If so, it schedules the next scan. It is called once in each step. While more runs wait than there are
// slots, scans are spaced out, because thousands may be due at the same instant and each of them causes
// several steps.
func (q *Pool) Scans(now held.Now) bool {
	q.scanSkipped = q.fair.waiting+len(q.near) > q.limits.slots && now.Mono < q.nextScan()
	if !q.scanSkipped {
		q.scanAt = now.Mono + scanEvery
	}
	return !q.scanSkipped
}

// ScanSoon has the next step go through the pending runs, because something has changed for them.
func (q *Pool) ScanSoon(now held.Now) { q.scanAt = now.Mono }

// nextScan returns the earliest time for the next scan of the pending runs. While all slots are taken and many
// runs wait, it is later in proportion to their number. Both Scans and Wake use it.
func (q *Pool) nextScan() time.Duration {
	if n := q.fair.waiting + len(q.near); q.full && n > manyWaiting {
		return q.scanAt + fullScanDelay + time.Duration(n)*scanDelayPerRun
	}
	return q.scanAt
}

// slotless returns how many held runs of q have no slot, which limits how many more are polled. It may include
// some whose last event is being written.
func (q *Pool) slotless() int { return q.fair.waiting + len(q.near) + len(q.far.runs) }

// Pending returns a new slice of the runs that have no slot and are due, due soon or unconfirmed: those in
// fair and near. Scans and Wake go through it. The runs of one job are in order.
func (q *Pool) Pending() []*held.Run {
	runs := make([]*held.Run, 0, q.fair.waiting+len(q.near))
	for _, s := range q.fair.turns {
		runs = append(runs, s.waiting...)
	}
	return append(runs, q.near...)
}

// RemoveLazily takes h out of q just before it becomes settling, and frees its slot. h stays in taken or near
// until the next arrange, because the caller may be iterating over those.
func (q *Pool) RemoveLazily(h *held.Run) {
	if h.Stage == held.Waiting {
		q.bytes -= h.Size
	}
	q.Confirm(h)
	q.fair.remove(h)
	if h.Slot.HeapIndex >= 0 {
		heap.Remove(&q.far, int(h.Slot.HeapIndex))
		return
	}
	q.settledTaken, q.settledNear = true, q.settledNear || !h.Start.Announced
}

// Remove takes h out of q at once, from whichever list it is in, when the worker forgets it.
func (q *Pool) Remove(h *held.Run) {
	if h.Stage == held.Claiming {
		q.bytes -= h.Size
	}
	q.Confirm(h)
	q.fair.remove(h)
	if h.Slot.HeapIndex >= 0 {
		heap.Remove(&q.far, int(h.Slot.HeapIndex))
	} else if at, ok := slices.BinarySearchFunc(q.near, h, compareDue); ok && q.near[at] == h {
		q.near = slices.Delete(q.near, at, at+1)
	} else if at := slices.Index(q.taken, h); at >= 0 {
		q.taken = slices.Delete(q.taken, at, at+1)
	}
}

// compareDue orders the runs of a queue by their planned start, then by their due time, and then by claim
// number. The last matters in a burst: heartbeats list claims as ranges of numbers, and any other order would
// break those into thousands.
func compareDue(a, b *held.Run) int {
	return cmp.Or(a.Record.NotBefore.Compare(b.Record.NotBefore), a.Record.Due.Compare(b.Record.Due), cmp.Compare(a.Number, b.Number))
}

// Wake adds to w the instants at which the runs of q need a step: to get a slot, to start, or to be given up.
// lead is how long before its due time a run gets a slot. It returns the pending runs, unless their scan is put
// off, and whether it has seen any run that has not started.
func (q *Pool) Wake(lead time.Duration, now held.Now, w *held.Wake) (pending []*held.Run, unexecuted bool) {
	for _, h := range q.taken {
		unexecuted = unexecuted || h.Unexecuted()
		if h.Stage == held.Ready {
			w.After(h.Due(now))
			w.After(h.Start.SentAt + lookaheadWait - now.Mono)
		}
	}
	if q.scanSkipped {
		w.After(max(1, q.nextScan()-now.Mono))
		return nil, unexecuted
	}
	pending = q.Pending()
	for _, h := range pending {
		if h.Stage == held.Waiting {
			w.After(h.Due(now) - lead)
			w.After(slotWait(h) - h.Waited(now))
		}
	}
	if len(q.far.runs) > 0 {
		w.After(q.far.runs[0].Slot.DueAt - q.nearAhead() - now.Mono)
	}
	return pending, unexecuted || len(pending) > 0 || len(q.far.runs) > 0
}
