package disk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// A worker starts a command that outlives it through a shim, and any other through its keeper.
func TestARunWaitsForFileDescriptors(t *testing.T) {
	t.Parallel()
	belfry, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	for _, onExit := range []string{"keep", "end"} {
		t.Run(onExit, func(t *testing.T) {
			t.Parallel()
			in := newInstallation(t, belfry)
			_, alive := in.up("up", nil, "--no-workers", "--hosts-listen", site.FreeAddress(t))
			worker := in.join("host").Process.Pid
			require.NoError(t, in.apply(alive, "job", "on_worker_exit: "+onExit))
			_, err := in.run(alive, "run", "job", "--follow") // the worker opens its connections
			require.NoError(t, err)

			var usual unix.Rlimit
			require.NoError(t, unix.Prlimit(worker, unix.RLIMIT_NOFILE, nil, &usual))
			require.NoError(t, unix.Prlimit(worker, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: usual.Max}, nil))
			id, err := in.run(alive, "run", "job")
			require.NoError(t, err)
			site.Await(t, patience, "the worker to try the run", func() bool {
				explained, _ := in.run(alive, "explain", strings.TrimSpace(id))
				return strings.Contains(explained, "returned") || strings.Contains(explained, "too many open files")
			})

			require.NoError(t, unix.Prlimit(worker, unix.RLIMIT_NOFILE, &usual, nil))
			site.Await(t, patience, "the run to start", func() bool { return len(in.starts()) == 2 })
		})
	}
}
