package cmdutil

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// unblockCrashes keeps a crash from waiting for the reader of the log, and returns the file for the log from now on.
// Go writes its traceback straight to descriptor 2, and would never exit if that is a full pipe. The crash record
// has the whole traceback in any case.
//
// Other programs may share a pipe, so it is opened again with flags of its own. A socket, as of the journal,
// belongs to this process.
func unblockCrashes() *os.File {
	info, err := os.Stderr.Stat()
	if err != nil || info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) == 0 {
		return os.Stderr
	}
	log, err := unix.FcntlInt(uintptr(unix.Stderr), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return os.Stderr
	}
	// If any of these calls fails, a crash waits for the reader as in other programs.
	if info.Mode()&fs.ModeSocket != 0 {
		_ = unix.SetNonblock(log, true) // NewFile then waits for room itself
		return os.NewFile(uintptr(log), os.Stderr.Name())
	}
	own, err := unix.Open("/proc/self/fd/2", unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err == nil {
		_ = unix.Dup3(own, unix.Stderr, 0)
		_ = unix.Close(own)
	}
	return os.NewFile(uintptr(log), os.Stderr.Name())
}
