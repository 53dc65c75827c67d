package baddisk

import (
	"fmt"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// launcher is the first argument with which a test binary becomes another program, with the filter.
const launcher = "-on-a-bad-disk"

// Main must be called first by the TestMain of a package that uses Start.
func Main() {
	if len(os.Args) > 2 && os.Args[1] == launcher {
		fmt.Fprintln(os.Stderr, "baddisk:", launch(os.Args[2:]))
		os.Exit(1)
	}
}

func calls() map[int32]Call {
	return map[int32]Call{
		unix.SYS_WRITE: Write, unix.SYS_PWRITE64: Write, unix.SYS_FTRUNCATE: Write,
		unix.SYS_FSYNC: Sync, unix.SYS_FDATASYNC: Sync,
		unix.SYS_RENAMEAT: Rename, unix.SYS_RENAMEAT2: Rename,
	}
}

// launch installs the filter, and sends its descriptor to the test. args are the kind of call and the command line.
func launch(args []string) error {
	runtime.LockOSThread()
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the system call
	for number, call := range calls() {
		if call == Call(args[0]) {
			filter = append(filter,
				unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: uint32(number), Jf: 1},
				unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
		}
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// Without WAIT_KILLABLE_RECV, each signal of the Go runtime would repeat a call that the test has seen.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program))) //nolint:gosec // x/sys has no wrapper
	if errno != 0 {
		return errno
	}
	const socket = 3
	if err := unix.Sendmsg(socket, []byte{0}, unix.UnixRights(int(listener)), nil, 0); err != nil {
		return err
	}
	unix.CloseOnExec(socket)
	return unix.Exec(args[1], args[1:], os.Environ())
}

// receiveListener returns the descriptor that launch has sent.
func receiveListener(socket int) (int, error) {
	control := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(socket, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC) //nolint:dogsled // only the control message matters
	if err != nil {
		return 0, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if err != nil || len(messages) == 0 {
		return 0, unix.ENOSYS
	}
	descriptors, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return 0, err
	}
	return descriptors[0], nil
}

// notification and response are the kernel's seccomp_notif and seccomp_notif_resp.
type notification struct {
	id        uint64
	thread, _ uint32
	_         [16]byte
	args      [6]uint64
}

type response struct {
	id    uint64
	_     int64
	errno int32
	flags uint32
}

// next waits for a system call. It returns nil when the program and its children have ended.
func next(listener int) *notification {
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, -1); err != nil {
			continue
		}
		if ready[0].Revents&unix.POLLHUP != 0 {
			return nil
		}
		var n notification
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(listener), unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n))) //nolint:gosec // x/sys has no wrapper
		if errno == 0 {
			return &n
		}
	}
}

// answer lets the system call fail, or continue if errno is 0.
func (n *notification) answer(listener int, errno unix.Errno) {
	r := response{id: n.id, errno: -int32(errno)}
	if errno == 0 {
		r.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	}
	for result := unix.EINTR; result == unix.EINTR; { // any other error means that the program has died
		_, _, result = unix.Syscall(unix.SYS_IOCTL, uintptr(listener), unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&r))) //nolint:gosec // x/sys has no wrapper
	}
}

// path returns the file of the system call, or "".
func (n *notification) path(call Call) string {
	if call != Rename {
		path, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", n.thread, n.args[0]))
		return path
	}
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", n.thread))
	if err != nil {
		return ""
	}
	defer func() { _ = memory.Close() }()
	name := make([]byte, unix.PathMax)
	_, _ = memory.ReadAt(name, int64(n.args[1]))
	return unix.ByteSliceToString(name)
}
