package parts

import (
	"bufio"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// openReader opens the named pipe that the log goes to.
func openReader(t *testing.T, pipe string) *os.File {
	t.Helper()
	reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = reader.Close() })
	return reader
}

func TestJobsGoOnWithoutAReaderOfTheLog(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	pipe := filepath.Join(w.dir, "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	reader := openReader(t, pipe)
	w.site.Wrappers = map[string][]string{"up": {"sh", "-c", `exec "$@" >` + pipe + " 2>&1", "sh"}}
	w.start()
	w.jobGoesOn()

	filler, err := syscall.Open(pipe, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	require.NoError(t, err)
	for err == nil {
		_, err = syscall.Write(filler, []byte("\n"))
	}
	require.NoError(t, syscall.Close(filler))
	w.awaitNamed([]optionalFlag{{named: "the log is down on up: its reader has not taken a line"}})
	w.jobGoesOn()

	require.NoError(t, reader.Close())
	w.awaitNamed([]optionalFlag{{named: "the log is down on up: .*broken pipe"}})
	w.jobGoesOn()

	lines := bufio.NewScanner(openReader(t, pipe))
	for !strings.Contains(lines.Text(), "lines were dropped") {
		require.True(t, lines.Scan())
	}
	w.awaitAllWell()
	w.stop()
}
