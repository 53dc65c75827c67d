package resources

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLargeHeapGrowsLessBetweenCollections(t *testing.T) {
	const inChild = "BELFRY_TEST_HEAP_CHILD"
	if os.Getenv(inChild) == "" { // the setting lasts until the process ends, and other tests add to the heap
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), inChild+"=1", "GOGC=")
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	awaitGrowth := func(percent uint64) {
		require.Eventually(t, func() bool {
			runtime.GC()
			setting := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(setting)
			return setting[0].Value.Uint64() == percent
		}, time.Minute, time.Millisecond)
	}
	TuneCollector("")
	large := make([]byte, largeHeap)
	awaitGrowth(largeHeapGrowth)
	runtime.KeepAlive(large)
	awaitGrowth(defaultGrowth)
}

func TestHeapGrowth(t *testing.T) {
	for mebibytes, want := range map[uint64]int{0: 100, 64: 100, 80: 80, 127: 50, 4096: 50} {
		require.Equal(t, want, heapGrowth(mebibytes<<20), "%d MiB", mebibytes)
	}
}
