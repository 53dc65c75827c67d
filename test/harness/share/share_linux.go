package share

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Hang mounts a file system over dir on which every request hangs. The returned function ends that: waiting
// requests fail, and the content of dir is back. It skips the test if this user may not mount.
func Hang(t *testing.T, dir string) (restore func()) {
	t.Helper()
	_, restore = mount(t, dir, openToAll)
	return restore
}

// HangOnOpen is like Hang, but every name in dir is an executable file whose attributes the kernel has. Only
// opening it hangs, as with a file that an NFS client has cached. No signal ends that wait.
func HangOnOpen(t *testing.T, dir string) (restore func()) {
	t.Helper()
	return mountAndServe(t, dir, openToAll)
}

// ClosedToRoot mounts a file system over dir that only one user may enter, as sshfs and rclone do.
func ClosedToRoot(t *testing.T, dir, uid, gid string) {
	t.Helper()
	mountAndServe(t, dir, "user_id="+uid+",group_id="+gid)
}

const openToAll = "user_id=0,group_id=0,allow_other"

func mountAndServe(t *testing.T, dir, access string) (restore func()) {
	t.Helper()
	fd, unmount := mount(t, dir, access)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		serve(fd, stop)
	}()
	restore = sync.OnceFunc(func() {
		close(stop)
		<-stopped
		unmount()
	})
	t.Cleanup(restore)
	return restore
}

func mount(t *testing.T, dir, access string) (fd int, unmount func()) {
	t.Helper()
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skip("A SHARE THAT HANGS IS NOT TESTED: opening /dev/fuse: ", err)
	}
	err = unix.Mount("share", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,%s", fd, access))
	if err != nil {
		_ = unix.Close(fd)
		t.Skip("A SHARE THAT HANGS IS NOT TESTED: mounting needs root: ", err)
	}
	unmount = sync.OnceFunc(func() {
		_ = unix.Unmount(dir, unix.MNT_DETACH|unix.MNT_FORCE)
		_ = unix.Close(fd)
	})
	t.Cleanup(unmount)
	return fd, unmount
}

// The operations of FUSE that serve tells apart, and the sizes of its messages. See fuse(4).
const (
	opLookup, opForget, opGetattr, opOpen, opInit, opAccess, opInterrupt, opBatchForget = 1, 2, 3, 14, 26, 34, 36, 42

	headerSize, initSize, attrSize = 16, 64, 88
	rootNode, fileNode             = 1, 2
)

// serve answers requests until stop is closed.
func serve(fd int, stop <-chan struct{}) {
	request := make([]byte, 1<<20)
	for {
		select {
		case <-stop:
			return
		default:
		}
		_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 100)
		_, err := unix.Read(fd, request)
		if errors.Is(err, unix.ENODEV) {
			return
		}
		if err != nil {
			continue
		}
		op, node := binary.NativeEndian.Uint32(request[4:]), binary.NativeEndian.Uint64(request[16:])
		if op == opOpen || op == opForget || op == opInterrupt || op == opBatchForget {
			continue
		}
		body, errno := answer(op, node)
		reply := words(uint32(headerSize+len(body)), uint32(-int32(errno)))
		_, _ = unix.Write(fd, append(append(reply, request[8:16]...), body...))
	}
}

func answer(op uint32, node uint64) (body []byte, errno unix.Errno) {
	const validSeconds = 600
	switch op {
	case opInit:
		return padded(words(7, 31, 0, 0, 0, 65536), initSize), 0
	case opGetattr:
		return append(longs(validSeconds, 0), attributes(node)...), 0
	case opLookup:
		return append(longs(fileNode, 0, validSeconds, validSeconds, 0), attributes(fileNode)...), 0
	case opAccess:
		return nil, 0
	}
	return nil, unix.ENOSYS
}

func attributes(node uint64) []byte {
	mode := uint32(unix.S_IFREG | 0o755)
	if node == rootNode {
		mode = unix.S_IFDIR | 0o755
	}
	return padded(append(longs(node, 100, 1, 0, 0, 0), words(0, 0, 0, mode, 1)...), attrSize)
}

func words(values ...uint32) []byte {
	b, _ := binary.Append(nil, binary.NativeEndian, values)
	return b
}

func longs(values ...uint64) []byte {
	b, _ := binary.Append(nil, binary.NativeEndian, values)
	return b
}

func padded(b []byte, size int) []byte { return append(b, make([]byte, size-len(b))...) }
