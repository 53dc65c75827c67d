package keeper

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// launcherWord takes the place of the mark in the arguments of a launcher. A mark always contains a dot.
const launcherWord = "launch"

// Launcher is a process that turns into a command. An executor starts one in place of a command whose
// program or working directory is on a network share.
//
// Go starts processes with vfork, which stops the calling thread until the program is loaded. If the
// share hangs, the next garbage collection waits for that thread, and so the whole process stops.
// A launcher is this program, which always loads. It is the only process that hangs, and it can be killed.
type Launcher struct {
	// Spec describes the launcher's own process. The caller starts that, and then calls Send.
	Spec Spec

	command Spec
	conn    *connection
	done    chan struct{} // closed when err is set
	err     error
}

// NewLauncher prepares a launcher for command. argv is as in Options. The caller must call Close.
func NewLauncher(argv []string, command Spec) (*Launcher, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("making a socket: %w", err)
	}
	theirs := os.NewFile(uintptr(fds[1]), "launcher")
	own, err := newConnection(os.NewFile(uintptr(fds[0]), "launcher"))
	if err != nil {
		return nil, errors.Join(err, theirs.Close())
	}
	return &Launcher{
		command: command, conn: own, done: make(chan struct{}),
		Spec: Spec{
			File: "/proc/self/exe", Args: append(slices.Clone(argv), launcherWord),
			// The runtime must start no thread once the process is in the command's cgroup, which may limit them.
			Env:    []string{"GOMAXPROCS=1", "GOGC=off", "GODEBUG=asyncpreemptoff=1"},
			Files:  [3]*os.File{theirs, command.Files[1], command.Files[2]},
			Sealed: command.Sealed, Ending: command.Ending,
		},
	}, nil
}

// Send gives the command to the launcher's process, which must have been started.
func (l *Launcher) Send() {
	_ = l.Spec.Files[0].Close()
	frame, files := l.command.encode(0, nil)
	err := l.conn.write(frame, files...)
	if errors.Is(err, errTooLong) {
		l.err = unix.E2BIG
	}
	if err != nil { // the process ends when its socket closes
		l.conn.close()
	}
	go func() {
		defer close(l.done)
		defer l.conn.close()
		// The socket closes without an answer when the program is loaded, or when the launcher is killed.
		_, r, err := l.conn.read()
		if err == nil {
			m, _ := decodeStarted(r)
			l.err = m.errno
		}
	}()
}

// Waiting reports whether the launcher has neither become the command nor ended.
func (l *Launcher) Waiting() bool {
	select {
	case <-l.done:
		return false
	default:
		return true
	}
}

// Err returns the errno with which the kernel has refused the command, or nil. It must only be called
// after Send, when the process has ended.
func (l *Launcher) Err() error {
	<-l.done
	return l.err
}

// Close releases the socket.
func (l *Launcher) Close() {
	_ = l.Spec.Files[0].Close() // Send may have closed it
	l.conn.close()
}

// launchCommand is the main function of a launcher. It only returns if the command cannot be started.
// The goroutine must be locked to its thread, because several settings belong to that thread.
func launchCommand() error {
	conn, err := newConnection(os.Stdin)
	if err != nil {
		return err
	}
	_, r, err := conn.read()
	if err != nil {
		return err
	}
	m, err := decodeStart(r)
	if err != nil {
		return err
	}
	files, err := conn.take(m.fileCount())
	if err != nil {
		return err
	}
	err = become(&m, files)
	return conn.write(startedMessage{errno: errnoOf(err)}.encode())
}

// become does what command.fork has the kernel do, in the same order, and then executes the program.
func become(m *startMessage, files []int) error {
	parent := os.Getppid()
	if err := takeStdin(files[0]); err != nil {
		return err
	}
	if m.inCgroup {
		if err := enter(files[3:4], "cgroup.procs"); err != nil {
			return err
		}
	}
	if err := enter(files[len(files)-m.groups:], "tasks"); err != nil {
		return err
	}
	if err := changeUser(m.credential); err != nil {
		return err
	}
	// A change of the user has cleared this setting.
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0); err != nil {
		return err
	}
	if os.Getppid() != parent {
		return unix.ESRCH
	}
	if err := changeDirectory(m.dir); err != nil {
		return err
	}
	if tree, set := syscall.Getenv(treeVariable); set {
		m.env = append(m.env, treeVariable+"="+tree)
	}
	return syscall.Exec(m.file, m.args, m.env)
}

// takeStdin makes fd the standard input. It may have that number already, because the socket has left it.
func takeStdin(fd int) error {
	if fd != 0 {
		return unix.Dup3(fd, 0, 0)
	}
	_, err := unix.FcntlInt(0, unix.F_SETFD, 0)
	return err
}

func changeUser(to *syscall.Credential) error {
	if to == nil {
		return nil
	}
	groups := make([]int, len(to.Groups))
	for i, g := range to.Groups {
		groups[i] = int(g)
	}
	if err := syscall.Setgroups(groups); err != nil {
		return err
	}
	if err := syscall.Setgid(int(to.Gid)); err != nil {
		return err
	}
	return syscall.Setuid(int(to.Uid))
}

// changeDirectory uses a raw system call. During an ordinary one that is slow, the runtime starts a thread.
func changeDirectory(dir string) error {
	if dir == "" {
		return nil
	}
	path, err := unix.BytePtrFromString(dir)
	if err != nil {
		return err
	}
	_, _, errno := unix.RawSyscall(unix.SYS_CHDIR, uintptr(unsafe.Pointer(path)), 0, 0) //nolint:gosec // the call needs the address
	if errno != 0 {
		return errno
	}
	return nil
}
