package resources

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
)

// A heap may grow by headroom bytes between two collections, but by at least leastGrowth percent. With Go's default of
// 100, a burst of 50,000 runs takes 800 MB although it uses a third of that.
//
// A small heap only gets more than the default while the process is busy, and only as much as it allocates in
// busyInterval. At 100 runs a second, collections would otherwise take a sixth of the processor time of `belfry up`.
const (
	headroom      = 64 << 20
	leastGrowth   = 50
	defaultGrowth = 100
	busyInterval  = 5 * time.Second
	// warmUp is how long a process runs before it can count as busy. Commands such as status have ended by then.
	warmUp = 5 * time.Second
	// plentyFree is the free memory that a busy process needs for that. With less, it could outgrow the OOM
	// score of its commands within a second, and the kernel would kill it instead of them.
	plentyFree = 16 * headroom
	// smallestHeap is the size from which Go computes the growth of a smaller heap.
	smallestHeap = 4 << 20
)

// TuneCollector sets the policy of Go's garbage collector for the rest of the process: a large heap grows less between
// collections and a busy small one more, within the memory limit of the control group. gogc is the value of the variable
// GOGC, which overrides the growth.
func TuneCollector(gogc string) {
	if gogc == "" {
		adjustAfterCollection(collection{began: time.Now(), growth: defaultGrowth})
	}
	fitHeapInCgroup()
}

// collection describes the process just after a garbage collection.
type collection struct {
	// began is when the process started, and age how long it has run since.
	began time.Time
	age   time.Duration
	// allocated is the number of bytes since the start, and growth the percentage in effect.
	allocated uint64
	growth    int
}

// adjustAfterCollection arranges for adjustHeapGrowth to run after the next collection.
func adjustAfterCollection(last collection) {
	garbage := new(*byte) // the cleanup of a small object without pointers may never run
	runtime.AddCleanup(garbage, adjustHeapGrowth, last)
}

// adjustHeapGrowth runs after each collection, and sets how much the heap may grow before the next one.
func adjustHeapGrowth(last collection) {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(heap)
	this := collection{began: last.began, age: time.Since(last.began), allocated: heap[1].Value.Uint64()}
	_, free := cgroup.Memory("/")
	this.growth = heapGrowth(heap[0].Value.Uint64(), this.allocationRate(last), free)
	if this.growth != last.growth { // a change stops all goroutines for a moment
		debug.SetGCPercent(this.growth)
	}
	adjustAfterCollection(this)
}

// allocationRate returns how many bytes the process has allocated each second since the last collection, or 0 during warmUp.
func (c collection) allocationRate(last collection) uint64 {
	if c.age < warmUp {
		return 0
	}
	interval := max(c.age-last.age, time.Millisecond)
	return uint64(float64(c.allocated-last.allocated) / interval.Seconds())
}

// heapGrowth returns by how many percent a heap with so many live bytes may grow before it is collected, in
// steps of ten. perSecond is how many bytes the process allocates, and free how many more it may use, or 0 if that is unknown.
func heapGrowth(live, perSecond uint64, free float64) int {
	if free < plentyFree {
		perSecond = 0
	}
	live = max(live, smallestHeap)
	wanted := max(live*defaultGrowth/100, perSecond*uint64(busyInterval.Seconds()))
	percent := 100 * min(wanted, headroom) / live
	return int(max(percent/10*10, leastGrowth))
}

// outsideHeap is the memory that Go does not manage: the program itself, and in a server the caches of SQLite.
const outsideHeap = 160 << 20

// fitHeapInCgroup has Go collect garbage before the process reaches the memory limit of its control
// group. Otherwise the heap grows to twice what is in use, and a server that is rebuilding its
// history can be killed although it needs half of its limit. GOMEMLIMIT overrides this.
func fitHeapInCgroup() {
	limit := int64(cgroup.Own("/").MemoryLimit())
	setByUser := debug.SetMemoryLimit(-1) != math.MaxInt64
	if limit > 0 && !setByUser {
		debug.SetMemoryLimit(max(limit-outsideHeap, limit/2))
	}
}
