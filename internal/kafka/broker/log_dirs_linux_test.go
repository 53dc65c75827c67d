package broker

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

func TestDescribeLogDirsReportsADiskWithoutInodes(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("small", dir, "tmpfs", 0, "size=1m,nr_inodes=2"); err != nil {
		t.Skipf("SKIPPED: cannot mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, unix.Unmount(dir, 0)) })
	s := &space{dir: dir, reserve: 1, log: slog.New(slog.DiscardHandler)}
	require.Nil(t, s.describeLogDirs(kmsg.NewPtrDescribeLogDirsRequest()))

	require.NoError(t, os.WriteFile(filepath.Join(dir, "last"), nil, 0o600))
	require.NotNil(t, s.describeLogDirs(kmsg.NewPtrDescribeLogDirsRequest()))
}
