package keeper

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// exitNotStarted is the exit code of a launcher that has not become its command, as that of a shell.
const exitNotStarted = 127

// workerFile is the descriptor of the worker's socket.
const workerFile = 3

const (
	// leastThreads is the least number of threads that run Go code. A goroutine that
	// starts a command blocks its thread until the kernel has executed the command, so
	// a small machine needs more threads than processors. Still more would only search
	// for work.
	leastThreads = 4
	// heapGrowth, in percent, suits a heap of a few hundred kilobytes. With Go's
	// default of 100 the collector would run several times a second.
	heapGrowth = 400
)

// Main runs a keeper until its worker is gone and no process is left below it. It
// returns the exit code. The only argument is the keeper's mark, which Client appends.
// Main also runs a Launcher.
func Main(args []string, stderr io.Writer, onDeath DeathHandler) int {
	if len(args) != 1 {
		_, _ = fmt.Fprintln(stderr, "belfry: the keeper is an internal process that workers start. Do not run it by hand")
		return 2
	}
	// The main goroutine holds the first thread and starts no command from it. Orphans
	// become children of the first thread, commands children of the thread that starts
	// them: that tells them apart.
	runtime.LockOSThread()
	if args[0] == launcherWord {
		if err := launchCommand(); err != nil {
			_, _ = fmt.Fprintln(stderr, "belfry: starting the command:", err)
		}
		return exitNotStarted
	}
	ended := make(chan error)
	go func(first bool) { ended <- keep(args[0], first, onDeath) }(unix.Gettid() == unix.Getpid())
	if err := <-ended; err != nil {
		_, _ = fmt.Fprintln(stderr, "belfry: keeper:", err)
		return 1
	}
	return 0
}

// keep runs the keeper. held says that the main goroutine holds the first thread.
func keep(mark string, held bool, onDeath DeathHandler) error {
	var stat unix.Stat_t
	if err := unix.Fstat(workerFile, &stat); err != nil || stat.Mode&unix.S_IFMT != unix.S_IFSOCK {
		return errors.New("descriptor 3 is not the socket of a worker")
	}
	l, err := newConnection(os.NewFile(workerFile, "worker"))
	if err != nil {
		return err
	}
	defer l.close()
	// Signals to the worker's group or session are for the worker. The keeper catches
	// them, because commands would inherit ignored signals.
	signal.Notify(make(chan os.Signal, 1), unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGQUIT, unix.SIGPIPE)
	runtime.GOMAXPROCS(max(leastThreads, runtime.NumCPU()))
	debug.SetGCPercent(heapGrowth)
	worker := os.Getppid()
	k, err := newKeeper(mark, l)
	if !held {
		err = errors.New("the main goroutine was moved off the first thread before Main was called")
	}
	if err != nil {
		// The worker logs it.
		return l.write(helloMessage{problem: err.Error()}.encode())
	}
	if err := l.write(helloMessage{}.encode()); err != nil {
		return err
	}
	terms := make(chan os.Signal, 1)
	signal.Notify(terms, unix.SIGTERM)
	go reportSignals(l, terms)
	err = k.serve()
	died := time.Now()
	k.endAll()
	for _, path := range k.inherited.cgroups {
		removeUnlocked(path)
	}
	for _, prefix := range k.inherited.folderPrefixes {
		defer removeWithPrefix(prefix) // the death message is more urgent
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		return err
	}
	if len(k.onDeath) > 0 && orphaned(worker) {
		return onDeath(k.onDeath, died)
	}
	return nil
}

// reportSignals tells the worker of each signal, unless that is dead.
func reportSignals(l *connection, signals <-chan os.Signal) {
	for range signals {
		_ = l.write(orderMessage{kind: kindSignalled}.encode())
	}
}

// removeWithPrefix removes the folders whose paths begin with prefix, unless that is empty.
func removeWithPrefix(prefix string) {
	if prefix == "" {
		return
	}
	paths, _ := filepath.Glob(prefix + "*")
	for _, path := range paths {
		_ = os.RemoveAll(path) // the next worker tries again
	}
}

// orphaned waits until the process of the worker has ended, and reports whether it has. The
// worker's end of the socket closes a moment earlier.
func orphaned(worker int) bool {
	for limit := time.Now().Add(killWithin); os.Getppid() == worker; <-time.After(time.Millisecond) {
		if time.Now().After(limit) {
			return false
		}
	}
	return true
}

// lockMemory keeps other processes of this user from reading the keeper's memory and from
// tracing it: the worker's death message may hold a password.
func lockMemory() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("locking the keeper's memory: %w", err)
	}
	return nil
}

// Seal marks every descriptor of this process but the first three as closed on exec, so
// that no command inherits it. Go does so itself for files that it opens; others may
// come from the parent process.
func Seal() error {
	dir, err := os.Open("/proc/self/fd")
	if err != nil {
		return fmt.Errorf("looking for inherited descriptors: %w", err)
	}
	names, err := dir.Readdirnames(-1)
	if err := errors.Join(err, dir.Close()); err != nil {
		return fmt.Errorf("looking for inherited descriptors: %w", err)
	}
	for _, name := range names {
		// A descriptor that was closed meanwhile, such as that of the folder, is no
		// error.
		if fd, ok := number(name); ok && fd > 2 {
			_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFD, unix.FD_CLOEXEC)
		}
	}
	return nil
}
