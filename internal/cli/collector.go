package cli

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// steadyGarbage is how much garbage may come on top of what is in use, in percent.
	// Most of a million jobs do not change, so it costs little to keep it low.
	steadyGarbage = 50
	// loadGarbage is the least garbage while shards are loaded, in bytes. Their jobs run late
	// until then, and a load leaves some 2 kB for each job. As long as the heap stays below
	// loadHeap, there may be twice as much garbage as is in use.
	loadGarbage, loadHeap = 64 << 20, 384 << 20
	// tuneEvery is how often that is converted into a percentage.
	tuneEvery = 100 * time.Millisecond
	// returnAfter is how long after a load unused memory is returned to the host.
	returnAfter = 10 * time.Second
)

// collector adjusts Go's garbage collector to what a scheduler does. GOGC has
// precedence.
type collector struct {
	mu     sync.Mutex
	shards int // being loaded
	tuning bool
}

func newCollector() *collector {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(steadyGarbage)
	}
	return &collector{}
}

// loading says how many shards are being loaded.
func (c *collector) loading(shards int) {
	if os.Getenv("GOGC") != "" {
		return
	}
	c.mu.Lock()
	c.shards = shards
	start := shards > 0 && !c.tuning
	c.mu.Unlock()
	if start {
		c.tune()
	}
}

// tune sets the percentage until no shard is being loaded.
func (c *collector) tune() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tuning = c.shards > 0
	if !c.tuning {
		debug.SetGCPercent(steadyGarbage)
		time.AfterFunc(returnAfter, debug.FreeOSMemory)
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(loadPercent(live[0].Value.Uint64()))
	time.AfterFunc(tuneEvery, c.tune)
}

// loadPercent returns the garbage of a load in percent of what is in use, from 15 to 400.
func loadPercent(live uint64) int {
	garbage := max(loadGarbage, min(2*live, loadHeap-min(live, loadHeap)))
	return int(min(max(garbage*100/max(live, 1), 15), 400))
}
