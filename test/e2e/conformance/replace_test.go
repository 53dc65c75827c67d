package conformance

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALockWaitsForAFrozenHostThatWasReplaced(t *testing.T) {
	conform(t, func(w *world) {
		w.scheduler("s1")
		frozen := w.worker("db1", "cluster-a")
		w.apply(fmt.Sprintf(`
locks: {db: 1}
jobs:
  - {name: dump, each: worker, lock: db, command: '%[1]s; sleep 600', %[2]s}
  - {name: optimize, lock: db, command: '%[1]s', %[2]s}
`, note("start"), w.jobEnv()))
		w.belfry("run", "dump")
		w.await("the holder to start", func() bool { return w.count("start", "dump") == 1 })
		w.belfry("run", "optimize")

		frozen.signal(syscall.SIGSTOP)
		w.worker("db1", "cluster-a")
		w.await("status to name the lock", func() bool {
			require.Zero(w.t, w.count("start", "optimize"), "the lock has two holders")
			status := exec.CommandContext(w.t.Context(), w.bin, "status")
			status.Env = w.env()
			out, _ := status.Output() // it fails when it finds a problem
			return strings.Contains(string(out), "replaced host db1")
		})
		require.Contains(w.t, w.belfry("show", "dump"), "no heartbeat from db1 (replaced)")

		frozen.signal(syscall.SIGCONT)
		w.await("the lock to pass on", func() bool { return w.count("start", "optimize") == 1 })
	})
}
