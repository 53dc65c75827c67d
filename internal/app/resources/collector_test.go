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
	large := make([]byte, 2*headroom)
	awaitGrowth(leastGrowth)
	runtime.KeepAlive(large)
	awaitGrowth(defaultGrowth)
}

func TestHeapGrowth(t *testing.T) {
	for mebibytes, want := range map[uint64]int{0: 100, 64: 100, 80: 80, 127: 50, 4096: 50} {
		require.Equal(t, want, heapGrowth(mebibytes<<20, 0, plentyFree), "%d MiB", mebibytes)
	}
}

func TestOnlyABusySmallHeapGrowsMore(t *testing.T) {
	const kB, mB = 1 << 10, 1 << 20
	require.Equal(t, 100, heapGrowth(16*mB, 100*kB, plentyFree), "an idle process")
	require.Equal(t, 250, heapGrowth(16*mB, 8*mB, plentyFree), "five seconds of allocations")
	require.Equal(t, 400, heapGrowth(16*mB, 500*mB, plentyFree), "no more than the headroom")
	require.Equal(t, 50, heapGrowth(200*mB, 500*mB, plentyFree), "a large heap")
	require.Equal(t, 100, heapGrowth(16*mB, 500*mB, 300*mB), "little free memory")
}

func TestAShortCommandIsNotBusy(t *testing.T) {
	for age, want := range map[time.Duration]uint64{2 * time.Second: 0, time.Minute: 5000} {
		last := collection{age: age - 2*time.Second}
		require.Equal(t, want, collection{age: age, allocated: 10_000}.allocationRate(last), age)
	}
}
