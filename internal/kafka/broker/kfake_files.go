package broker

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// kfake only logs a failed write. It then acknowledges a commit without its markers, or appends
// behind half an entry. So it gets a file system on which a change either succeeds or stops the broker.

// kfakeFS and kfakeFile have the methods of kfake's unexported interfaces fs and file.
type kfakeFS interface { //nolint:interfacebloat // a copy
	OpenFile(name string, flag int, perm os.FileMode) (kfakeFile, error)
	Rename(from, to string) error
	Remove(name string) error
	RemoveAll(path string) error
	MkdirAll(path string, perm os.FileMode) error
	ReadDir(name string) ([]os.DirEntry, error)
	ReadFile(name string) ([]byte, error)
	Stat(name string) (os.FileInfo, error)
}

type kfakeFile interface { //nolint:interfacebloat // a copy
	io.ReadWriteSeeker
	io.Closer
	Truncate(size int64) error
	Sync() error
}

const (
	shortageRetry = 100 * time.Millisecond
	// shortageWait is how long a change waits for a file descriptor, or for space on a disk that claims to have some.
	shortageWait = 30 * time.Second
)

// checkedFS is the file system of kfake. It leaves reading to kfake's own.
type checkedFS struct {
	kfakeFS
	b *Broker
}

// change calls do until it succeeds or the broker has failed. Another program can take the last free
// block in the middle of a commit. The broker then waits for space, and answers no request meanwhile.
func (c checkedFS) change(do func() error) error {
	b, giveUpAt := c.b, time.Now().Add(shortageWait)
	for b.Err() == nil {
		err := b.space.write(do)
		if err == nil {
			return nil
		}
		if lacksSpace(err) && b.space.confirmFull() {
			giveUpAt = time.Now().Add(shortageWait)
		}
		mayPass := lacksSpace(err) || lacksDescriptors(err)
		if !mayPass || time.Now().After(giveUpAt) {
			b.failure.set(err)
			break
		}
		select {
		case <-b.closing:
			b.failure.set(err)
		case <-time.After(shortageRetry):
		}
	}
	return b.Err()
}

// OpenFile implements kfakeFS.
func (c checkedFS) OpenFile(name string, flag int, perm os.FileMode) (kfakeFile, error) {
	if flag == os.O_RDONLY {
		return c.kfakeFS.OpenFile(name, flag, perm)
	}
	f := &checkedFile{fs: c, path: name, flag: flag}
	err := c.change(func() (err error) {
		f.kfakeFile, err = c.kfakeFS.OpenFile(name, flag, perm)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Rename adds the syncs that kfake leaves out when it replaces a state log by a compacted one.
func (c checkedFS) Rename(from, to string) error {
	rename := func() error { return c.kfakeFS.Rename(from, to) }
	if filepath.Base(to) == disk.TopicsFile {
		defer c.b.makePartitionFolders()
	}
	if filepath.Ext(to) != ".log" {
		return c.change(rename)
	}
	sync := func(path string) error {
		return c.change(func() error { return c.b.files.sync(path, disk.SyncPath) })
	}
	return errors.Join(sync(from), c.change(rename), sync(filepath.Dir(to)))
}

// Remove implements kfakeFS.
func (c checkedFS) Remove(name string) error {
	return c.change(func() error { return disk.RemoveIfExists(name) })
}

// RemoveAll implements kfakeFS.
func (c checkedFS) RemoveAll(path string) error {
	return c.change(func() error { return c.kfakeFS.RemoveAll(path) })
}

// MkdirAll implements kfakeFS.
func (c checkedFS) MkdirAll(path string, perm fs.FileMode) error {
	return c.change(func() error { return c.kfakeFS.MkdirAll(path, perm) })
}

// checkedFile is a file that kfake has opened for writing.
type checkedFile struct {
	kfakeFile
	fs   checkedFS
	path string
	flag int
}

func (f *checkedFile) Write(p []byte) (written int, err error) {
	write := func() error {
		n, err := f.kfakeFile.Write(p[written:])
		written += n
		return err
	}
	err = f.fs.change(func() error {
		err := write()
		if !f.fs.b.space.needsSpare(err) {
			return err
		}
		moved := f.fs.b.moveToSpare(f.path, len(p)-written)
		if !moved {
			return err
		}
		f.reopen()
		if f.fs.b.Err() != nil {
			return err
		}
		return write()
	})
	return written, err
}

// reopen is called after a spare file has replaced f. It stops the broker if it fails, because writes to the old file would be lost.
func (f *checkedFile) reopen() {
	b := f.fs.b
	_ = f.kfakeFile.Close() // moveToSpare has synced it
	file, err := f.fs.kfakeFS.OpenFile(f.path, f.flag&^os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		b.failure.set(err)
		return
	}
	f.kfakeFile = file
	if filepath.Ext(f.path) == ".dat" {
		b.closeActiveReaders()
	}
}

// Truncate implements kfakeFile.
func (f *checkedFile) Truncate(size int64) error {
	return f.fs.change(func() error { return f.kfakeFile.Truncate(size) })
}

// Sync implements kfakeFile.
func (f *checkedFile) Sync() error { return f.fs.b.failure.check(f.kfakeFile.Sync()) }
