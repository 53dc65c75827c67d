package incarnation

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"time"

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

// RecordRestart learns from a file in dir which earlier incarnations have ended, sets EndedFrom, and stores
// that for the next process. It is called once at startup, when Number is final and before the first
// heartbeat. Without the file, a restart after a crash looks like a replacement, and the locks of the crashed
// process's runs may stay held. Failures are only logged.
func (s *Self) RecordRestart(dir, installation string, log *slog.Logger) {
	restarts, err := s.updateRestartsFile(dir, installation)
	s.EndedFrom = restarts.First
	if err != nil {
		log.Info("cannot save the file by which this worker recognizes its own restart. After a crash, locks of its runs may stay held", "error", err)
	}
	previousMayRun := s.Previous.Running() > 0 && s.Previous.Incarnation < restarts.First
	if previousMayRun {
		log.Warn("the previous worker of this name may still be running commands. Run belfry status to see whether they hold a lock", "host", s.Previous.Host)
	}
}

// Close unlocks the restarts file, which tells the next process that this one has ended. It is the last
// thing that a stopping worker does.
func (s *Self) Close() {
	if s.restartsFile != nil {
		_ = s.restartsFile.Close() // it was synced
	}
}

// updateRestartsFile reads the previous process's file for RecordRestart, and replaces it with one that this
// process keeps locked. The restarts that it returns are valid even if it also returns an error.
func (s *Self) updateRestartsFile(dir, installation string) (restarts member.Restarts, err error) {
	if dir == "" {
		return member.RestartsOf(s.Number, member.Restarts{}, &s.Previous), errors.New("there is no folder for it. Set XDG_STATE_HOME")
	}
	name := url.PathEscape(s.Name + "-" + installation + ".restarts")
	path := filepath.Join(dir, name)
	var guard blocking.Guard
	ended, _ := blocking.Call(context.Background(), &guard, path, restartsWait, func() (member.Restarts, error) { return readEndedRestarts(path), nil })
	restarts = member.RestartsOf(s.Number, ended, &s.Previous)
	found := restarts
	s.restartsFile, err = blocking.Call(context.Background(), &guard, path, restartsWait, func() (*os.File, error) { return writeLockedRestarts(path, found) })
	return restarts, err
}

// readEndedRestarts returns the content of the restarts file if no process has it locked, which proves that
// its writer has ended. Otherwise, and after any error, it returns zero. It is called at startup, before the
// file is replaced.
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

// writeLockedRestarts stores restarts at startup, and returns the file, which stays locked until it is closed.
// It renames a new file over the old one, which a frozen process may still have locked. The content is synced,
// because it is needed after a power cut.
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
