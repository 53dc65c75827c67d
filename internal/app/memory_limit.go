package app

import (
	"math"
	"runtime/debug"
)

// outsideHeap is the memory of a server that Go does not manage: the caches of SQLite, and the program itself.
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
