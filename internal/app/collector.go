package app

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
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

// TuneCollector sets the policy of Go's garbage collector, which is the same for all roles and commands, until the process ends.
// gogc is the value of the variable GOGC, which overrides how much the heap may grow.
func TuneCollector(gogc string) {
	if gogc == "" {
		adjustHeapGrowth(defaultGrowth)
	}
	fitHeapInCgroup()
}

// adjustHeapGrowth runs again after each collection.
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

// heapGrowth returns by how many percent a heap with so many live bytes may grow.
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
	limit := int64(ownCgroup("/").memoryLimit())
	setByUser := debug.SetMemoryLimit(-1) != math.MaxInt64
	if limit > 0 && !setByUser {
		debug.SetMemoryLimit(max(limit-outsideHeap, limit/2))
	}
}
