package broker

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

func openUnnamed(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
}

func allocate(file *os.File, size int64) error { return unix.Fallocate(int(file.Fd()), 0, 0, size) }

// allocateAhead gives an empty file the blocks for size bytes, and leaves it empty.
func allocateAhead(file *os.File, size int64) error {
	return unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size)
}

// linkUnnamed gives a file of openUnnamed a name.
func linkUnnamed(file *os.File, path string) error {
	return unix.Linkat(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", file.Fd()), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW)
}

// rootReserve returns how many free bytes of the disk of dir are only for root. It returns 0 for root itself, and for
// other file systems than ext4.
func rootReserve(dir string) uint64 {
	if os.Geteuid() == 0 {
		return 0
	}
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	if err != nil || stat.Type != unix.EXT4_SUPER_MAGIC {
		return 0
	}
	return (stat.Bfree - stat.Bavail) * uint64(stat.Bsize)
}

// rootUsesReserve reports whether root has taken more of its reserve than a few releases make up for.
func rootUsesReserve(dir string, reserve uint64) bool {
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	return err == nil && stat.Bfree*uint64(stat.Bsize)+refillStep < reserve
}
