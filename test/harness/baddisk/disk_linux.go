package baddisk

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Call is a kind of system call.
type Call string

// The kinds of calls that can fail.
const (
	Write  Call = "write"
	Sync   Call = "sync"
	Rename Call = "rename"
)

// Disk disturbs one kind of call, for the files below an absolute path.
type Disk struct {
	Dir  string
	Call Call
	// FailAt is the number of the one call that fails with Errno, counted from 1. With 0, none does.
	FailAt int
	Errno  syscall.Errno
	// Delay is added to each call.
	Delay time.Duration

	mu     sync.Mutex
	calls  int
	failed string       // the path of the call that has failed
	lost   [2]int64     // the bytes of that path that the failed sync should have stored
	synced []syncedFile // each file once, whatever its name is now
}

// syncedFile is a file as it was at its last sync.
type syncedFile struct {
	info fs.FileInfo
	// open keeps the inode in use. Otherwise a new file could get it, and pass for this one.
	open *os.File
}

// Start starts cmd on the disk, or skips the test if the kernel does not allow that.
func (d *Disk) Start(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	_ = filepath.WalkDir(d.Dir, func(path string, _ fs.DirEntry, _ error) error {
		d.noteSynced(path)
		return nil
	})
	t.Cleanup(d.closeFiles)
	self, err := os.Executable()
	require.NoError(t, err)
	sockets, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer func() { _ = unix.Close(sockets[0]) }()
	theirs := os.NewFile(uintptr(sockets[1]), "socket")
	cmd.Args = slices.Concat([]string{self, launcher, string(d.Call), cmd.Path}, cmd.Args[1:])
	cmd.Path, cmd.ExtraFiles = self, []*os.File{theirs}
	require.NoError(t, cmd.Start())
	require.NoError(t, theirs.Close())
	listener, err := receiveListener(sockets[0])
	if err != nil {
		t.Skip("SKIPPED, no disk fails: this kernel does not allow seccomp notifications:", err, cmd.Wait())
	}
	go d.serve(listener)
}

func (d *Disk) serve(listener int) {
	var delayed sync.WaitGroup
	for n := next(listener); n != nil; n = next(listener) {
		path := n.path(d.Call)
		if !strings.HasPrefix(path, d.Dir) {
			n.answer(listener, 0)
			continue
		}
		errno := d.resultOf(path)
		delayed.Go(func() {
			<-time.After(d.Delay)
			n.answer(listener, errno)
		})
	}
	delayed.Wait()
	_ = unix.Close(listener)
}

func (d *Disk) resultOf(path string) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls++
	if d.calls != d.FailAt {
		d.noteSynced(path)
		return 0
	}
	d.failed = path
	now, err := os.Stat(path)
	if d.Call == Sync && err == nil {
		d.lost = [2]int64{d.syncedSize(now), now.Size()}
	}
	return d.Errno
}

// noteSynced records the size of a file, as long as a failed sync is still to come.
func (d *Disk) noteSynced(path string) {
	info, err := os.Stat(path)
	needed := d.Call == Sync && d.calls < d.FailAt
	if !needed || err != nil || !info.Mode().IsRegular() {
		return
	}
	if was := d.find(info); was != nil {
		was.info = info
		return
	}
	open, err := os.Open(path)
	if err == nil {
		d.synced = append(d.synced, syncedFile{info: info, open: open})
	}
}

// syncedSize returns how much of a file is on the disk.
func (d *Disk) syncedSize(file fs.FileInfo) int64 {
	if was := d.find(file); was != nil {
		return was.info.Size()
	}
	return 0
}

// find returns nil if the file was never synced.
func (d *Disk) find(file fs.FileInfo) *syncedFile {
	for i := range d.synced {
		if os.SameFile(d.synced[i].info, file) {
			return &d.synced[i]
		}
	}
	return nil
}

func (d *Disk) closeFiles() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, file := range d.synced {
		_ = file.open.Close()
	}
}

// Result returns the number of calls so far, and the path of the one that has failed, or "".
func (d *Disk) Result() (calls int, failed string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.calls, d.failed
}

// Reboot loses the first sector that a failed sync should have appended to a segment, an index or a log.
// Later sectors stay, as if the disk had recovered. The program must have ended.
func (d *Disk) Reboot(t testing.TB) {
	t.Helper()
	const sector = 512
	d.mu.Lock()
	defer d.mu.Unlock()
	from := d.lost[0]
	if from >= d.lost[1] || !slices.Contains([]string{".dat", ".idx", ".log"}, filepath.Ext(d.failed)) {
		return
	}
	content, err := os.ReadFile(d.failed)
	require.NoError(t, err)
	clear(content[from:min(int64(len(content)), from+sector-from%sector)])
	require.NoError(t, os.WriteFile(d.failed, content, 0o600))
}
