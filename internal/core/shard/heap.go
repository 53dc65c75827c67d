package shard

import (
	"container/heap"
	"math"
	"time"
)

// unixNano is a time in nanoseconds since 1970, or zero for none. Each job has
// one, and a time.Time would take three times the memory.
type unixNano int64

func unixNanoOf(t time.Time) unixNano {
	switch {
	case t.IsZero():
		return 0
	case t.Unix() <= 0: // in the past; years before 1678 do not fit
		return 1
	case t.Year() > 2200: // does not fit; the shard looks again before then
		return math.MaxInt64
	}
	return unixNano(t.UnixNano())
}

func (i unixNano) time() time.Time { return time.Unix(0, int64(i)).UTC() }

// reached reports whether the time has come at now. A zero instant never comes.
func (i unixNano) reached(now time.Time) bool { return i != 0 && i <= unixNano(now.UnixNano()) }

// wakeHeap orders jobs by the time of their next decision.
type wakeHeap []*shardJob

func (h wakeHeap) Len() int           { return len(h) }
func (h wakeHeap) Less(i, j int) bool { return h[i].wake < h[j].wake }

func (h wakeHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = int32(i), int32(j)
}

// Push implements heap.Interface.
func (h *wakeHeap) Push(x any) {
	j := x.(*shardJob)
	j.index = int32(len(*h))
	*h = append(*h, j)
}

// Pop implements heap.Interface.
func (h *wakeHeap) Pop() any {
	old := *h
	j := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	j.index = -1
	return j
}

// set moves j to its place for wake. A zero wake removes it.
func (h *wakeHeap) set(j *shardJob, wake time.Time) {
	j.wake = unixNanoOf(wake)
	switch {
	case wake.IsZero():
		h.remove(j)
	case j.index < 0:
		heap.Push(h, j)
	default:
		heap.Fix(h, int(j.index))
	}
}

func (h *wakeHeap) remove(j *shardJob) {
	if j.index >= 0 {
		heap.Remove(h, int(j.index))
	}
}

// countDue counts the jobs at and below index i whose time has come, up to limit.
func (h wakeHeap) countDue(i, limit int, now time.Time) int {
	if limit == 0 || i >= len(h) || !h[i].wake.reached(now) {
		return 0
	}
	n := 1 + h.countDue(2*i+1, limit-1, now)
	return n + h.countDue(2*i+2, limit-n, now)
}
