package store

import (
	"container/heap"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// UnixNano is a time in nanoseconds since 1970, or zero for none. Each job has
// one, and a time.Time would take three times the memory.
type UnixNano int64

func unixNanoOf(t time.Time) UnixNano {
	switch {
	case t.IsZero():
		return 0
	case t.Unix() <= 0: // in the past; years before 1678 do not fit
		return 1
	case t.Year() > 2200: // does not fit; the shard looks again before then
		return math.MaxInt64
	}
	return UnixNano(t.UnixNano())
}

// Time returns i in UTC.
func (i UnixNano) Time() time.Time { return time.Unix(0, int64(i)).UTC() }

// Reached reports whether the time has come at now. A zero instant never comes.
func (i UnixNano) Reached(now time.Time) bool { return i != 0 && i <= UnixNano(now.UnixNano()) }

// WakeHeap orders jobs by the time of their next decision.
type WakeHeap []*Job

func (h WakeHeap) Len() int { return len(h) }

func (h WakeHeap) Less(i, j int) bool { return h[i].Wake < h[j].Wake }

func (h WakeHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = int32(i), int32(j)
}

// Push implements heap.Interface.
func (h *WakeHeap) Push(x any) {
	j := x.(*Job)
	j.index = int32(len(*h))
	*h = append(*h, j)
}

// Pop implements heap.Interface.
func (h *WakeHeap) Pop() any {
	old := *h
	j := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	j.index = -1
	return j
}

// Set moves j to its place for wake. A zero wake removes it.
func (h *WakeHeap) Set(j *Job, wake time.Time) {
	j.Wake = unixNanoOf(wake)
	switch {
	case wake.IsZero():
		h.Remove(j)
	case j.index < 0:
		heap.Push(h, j)
	default:
		heap.Fix(h, int(j.index))
	}
}

// Remove removes j, if it is there.
func (h *WakeHeap) Remove(j *Job) {
	if j.index >= 0 {
		heap.Remove(h, int(j.index))
	}
}

// CountDue counts the jobs at and below index i whose time has come, up to limit.
func (h WakeHeap) CountDue(i, limit int, now time.Time) int {
	if limit == 0 || i >= len(h) || !h[i].Wake.Reached(now) {
		return 0
	}
	n := 1 + h.CountDue(2*i+1, limit-1, now)
	return n + h.CountDue(2*i+2, limit-n, now)
}

// Wake returns when the first job or the checkpoint is due, or zero.
func (s Owner) Wake() time.Time {
	if !s.Loaded || s.Stopping || len(s.Wakes) == 0 {
		return s.point.dueAt()
	}
	return instant.Sooner(s.point.dueAt(), s.Wakes[0].Wake.Time())
}
