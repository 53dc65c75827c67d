package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/go-json-experiment/json"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// A worker keeps its member.Restarts in a file, which it locks for as long as it runs. A process that finds
// the file unlocked knows that its writer has ended. A frozen process still has the lock, and another machine has no file.

// maxRestartsBytes is far more than the file's two numbers take.
const maxRestartsBytes = 1024

// restartsWait limits each use of the file, which may be in a home folder on a share that hangs.
const restartsWait = 5 * time.Second

// recordRestart learns which earlier incarnations have ended, and stores that for the next one.
func (w *worker) recordRestart() {
	// No run waits for a temporary worker, and the lock on the data folder of up proves the same as the file.
	if w.o.Temporary || w.o.Successor {
		return
	}
	restarts, err := w.updateRestartsFile()
	w.endedFrom = restarts.First
	if err != nil {
		w.o.Log.Info("cannot save the file by which this worker recognizes its own restart. After a crash, locks of its runs may stay held", "error", err)
	}
	previousMayRun := w.previous.Running() > 0 && w.previous.Incarnation < restarts.First
	if previousMayRun {
		w.o.Log.Warn("the previous worker of this name may still be running commands. Run belfry status to see whether they hold a lock", "host", w.previous.Host)
	}
}

// updateRestartsFile returns the restarts of this worker, even if it cannot store them.
func (w *worker) updateRestartsFile() (restarts member.Restarts, err error) {
	if w.o.StateDir == "" {
		return member.RestartsOf(w.incarnation, member.Restarts{}, &w.previous), errors.New("there is no folder for it. Set XDG_STATE_HOME")
	}
	name := url.PathEscape(w.o.Name + "-" + w.partitions.installation + ".restarts")
	path := filepath.Join(w.o.StateDir, name)
	var guard blocking.Guard
	ended, _ := blocking.Call(context.Background(), &guard, path, restartsWait, func() (member.Restarts, error) { return readEndedRestarts(path), nil })
	restarts = member.RestartsOf(w.incarnation, ended, &w.previous)
	found := restarts
	w.restartsFile, err = blocking.Call(context.Background(), &guard, path, restartsWait, func() (*os.File, error) { return writeLockedRestarts(path, found) })
	return restarts, err
}

// readEndedRestarts returns the content of the file if its writer has ended. Otherwise, and after any error, it returns zero.
func readEndedRestarts(path string) member.Restarts {
	f, err := os.Open(path)
	if err != nil {
		return member.Restarts{}
	}
	defer func() { _ = f.Close() }()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		return member.Restarts{}
	}
	var ended member.Restarts
	if err := json.UnmarshalRead(io.LimitReader(f, maxRestartsBytes), &ended); err != nil {
		return member.Restarts{}
	}
	return ended
}

// writeLockedRestarts returns a file that stays locked until it is closed. It replaces the old file, which
// a frozen process may have locked. The content is synced, because it is needed after a power cut.
func writeLockedRestarts(path string, restarts member.Restarts) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	f, err := os.CreateTemp(dir.Name(), ".restarts")
	if err != nil {
		return nil, err
	}
	err = errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB), json.MarshalWrite(f, restarts), f.Sync())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return nil, fmt.Errorf("writing %s: %w", path, errors.Join(err, f.Close(), os.Remove(f.Name())))
	}
	_ = dir.Sync() // not every file system can, and the lock must be kept in any case
	return f, nil
}
