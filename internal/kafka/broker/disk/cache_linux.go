package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// DropCache makes the next read of a synced file come from the disk.
func DropCache(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}
