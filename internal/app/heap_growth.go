package app

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// From largeHeap bytes in use, the heap of `belfry up` may grow by largeHeapGrowth percent between two collections.
// With Go's default of 100, a burst of 50,000 runs takes 800 MB although it uses a third of that.
// A small heap keeps the default, because it would be collected many times a second.
const (
	largeHeap       = 128 << 20
	largeHeapGrowth = 50
	defaultGrowth   = 100
)

// LimitHeapGrowth has Go collect garbage more often while the heap is large, until the process ends.
func LimitHeapGrowth() { adjustHeapGrowth(defaultGrowth) }

// adjustHeapGrowth runs again after each collection.
func adjustHeapGrowth(current int) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	wanted := defaultGrowth
	if live[0].Value.Uint64() >= largeHeap {
		wanted = largeHeapGrowth
	}
	if wanted != current { // a change stops all goroutines for a moment
		debug.SetGCPercent(wanted)
	}
	garbage := new(*byte) // the cleanup of a small object without pointers may never run
	runtime.AddCleanup(garbage, adjustHeapGrowth, wanted)
}
