package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// ErrInUse means that another process uses the data folder.
var ErrInUse = errors.New("the data folder is in use")

// LockFile is the name of the locked file in a data folder.
const LockFile = "LOCK"

// Lock is the lock on a data folder. The kernel releases it when the process
// ends in any way.
type Lock struct{ file *os.File }

// LockFolder locks a data folder, or returns ErrInUse.
func LockFolder(dir string) (*Lock, error) {
	path := filepath.Join(dir, LockFile)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|unix.O_NOFOLLOW, 0o600)
	if errors.Is(err, unix.ELOOP) {
		return nil, linkError(path)
	}
	if err != nil {
		return nil, fmt.Errorf("opening the lock of the data folder: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		holder, _ := os.ReadFile(path) // only for the error message
		closed := f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%w: %s is used by the process with pid %s; stop it or choose another folder",
				ErrInUse, dir, strings.TrimSpace(string(holder)))
		}
		return nil, errors.Join(fmt.Errorf("locking %s: %w", path, err), closed)
	}
	return &Lock{f}, nil
}

// Sign writes the ID of this process, which others name when they find the folder in use.
func (l *Lock) Sign() error {
	err := l.file.Truncate(0)
	if err == nil {
		_, err = l.file.WriteAt(fmt.Appendf(nil, "%d\n", os.Getpid()), 0)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", l.file.Name(), err)
	}
	return nil
}

// Release releases the lock. It does not remove the file, because another process may be locking it.
func (l *Lock) Release() error {
	_ = unix.Flock(int(l.file.Fd()), unix.LOCK_UN) // a child that is just starting may share the file
	return l.file.Close()
}

// Acquire locks the data folder and finishes a rewrite or a salvage that was
// interrupted while it renamed files.
func Acquire(dir string) (*Lock, error) {
	// Securing and locking change the folder, so a later format is refused first.
	// Other errors wait for secure, which explains links and owners better.
	if err := CheckFormat(dir); errors.Is(err, ErrLaterFormat) {
		return nil, err
	}
	if err := secure(dir); err != nil {
		return nil, err
	}
	l, err := LockFolder(dir)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(RecoverSalvage(dir), recoverCompaction(DataIn(dir))); err != nil {
		return nil, errors.Join(err, l.Release())
	}
	return l, nil
}
