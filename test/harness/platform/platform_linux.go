package platform

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// DieWithParent changes attr so that the kernel kills the process when the thread that started it ends.
func DieWithParent(attr *syscall.SysProcAttr) *syscall.SysProcAttr {
	attr.Pdeathsig = syscall.SIGKILL
	return attr
}

// NewNetwork returns the attributes of a process with a network namespace of its own.
func NewNetwork() (*syscall.SysProcAttr, error) {
	return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}, nil
}

// EnterNetwork moves the calling thread to the network namespace of a file descriptor.
func EnterNetwork(fd int) error { return unix.Setns(fd, unix.CLONE_NEWNET) }

// SmallDisk mounts a file system of a size such as "8m" for the test, or skips the test.
func SmallDisk(t testing.TB, size string) (dir string, resize func(size string)) {
	t.Helper()
	dir = t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("SKIPPED: a small disk cannot be mounted here: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, unix.Unmount(dir, 0)) })
	return dir, func(size string) {
		require.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", unix.MS_REMOUNT, "size="+size))
	}
}

// Children returns the children of a process.
func Children(pid int) []int { return keeper.Children(pid) }
