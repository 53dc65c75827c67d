package resources

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
)

// From largeHeap bytes in use, the heap may grow by largeHeapGrowth percent between two collections.
// With Go's default of 100, a burst of 50,000 runs takes 800 MB although it uses a third of that.
// A small heap keeps the default, because it would be collected many times a second. In between, the growth
// falls in steps, or a heap just below largeHeap would peak far higher than one just above it.
const (
	largeHeap       = 128 << 20
	largeHeapGrowth = 50
	defaultGrowth   = 100
)

// TuneCollector sets the policy of Go's garbage collector for the rest of the process: a large heap grows less between
// collections, and stays within the memory limit of the control group. gogc is the value of the variable GOGC, which
// overrides the growth.
func TuneCollector(gogc string) {
	if gogc == "" {
		adjustHeapGrowth(defaultGrowth)
	}
	fitHeapInCgroup()
}

// adjustHeapGrowth sets how much the heap may grow before the next collection, by its size now, and arranges to run
// again after that collection. current is the percentage that is in effect.
func adjustHeapGrowth(current int) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	wanted := heapGrowth(live[0].Value.Uint64())
	if wanted != current { // a change stops all goroutines for a moment
		debug.SetGCPercent(wanted)
	}
	garbage := new(*byte) // the cleanup of a small object without pointers may never run
	runtime.AddCleanup(garbage, adjustHeapGrowth, wanted)
}

// heapGrowth returns by how many percent a heap with so many live bytes may grow before it is collected: Go's default
// of 100 for a small one, falling in steps to 50 for a large one, which limits the peak of memory.
func heapGrowth(live uint64) int {
	percent := largeHeapGrowth * largeHeap / max(live, 1)
	return int(min(max(percent/10*10, largeHeapGrowth), defaultGrowth))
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
