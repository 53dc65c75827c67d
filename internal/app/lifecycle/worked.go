package lifecycle

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
)

const (
	// workedFile is the file in a data or state folder that lists the settings that have worked. Each line is a hash.
	workedFile = "worked-settings"
	// maxWorked is how many of its last lines count. workedLine is the length of one.
	maxWorked  = 1000
	workedLine = 33
	// workedWait limits each use of the file. A worker's state folder may be in a home folder on a share.
	workedWait = time.Second
)

// WorkedSettings remembers which settings of optional parts have worked, also across restarts. That tells an outage
// from a mistake: a missing file is a typo if it has never been there, and an outage after a reboot if it has.
//
// The settings are stored as hashes in a file, which several processes may share. It is safe for concurrent use.
type WorkedSettings struct {
	path  string // empty if the process has no folder
	log   *slog.Logger
	guard blocking.Guard
	// unknown says that reading the file has timed out. All settings then count as having worked, so that the jobs can
	// run.
	unknown bool

	mu      sync.Mutex
	known   []string
	unsaved []string
	// saving says that StartSaving has allowed writing the file.
	saving bool
}

// readWorked loads the settings that have worked in earlier processes from folder. A missing or unreadable file means
// that none has. If folder is empty, settings are only remembered in memory.
func readWorked(ctx context.Context, folder string, log *slog.Logger) *WorkedSettings {
	w := &WorkedSettings{log: log}
	if folder == "" {
		return w
	}
	w.path = filepath.Join(folder, workedFile)
	known, err := blocking.Call(ctx, &w.guard, w.path, workedWait, w.read)
	w.known, w.unknown = known, errors.Is(err, blocking.ErrTimedOut)
	return w
}

// read returns the hashes in the file of worked settings. It reads at most twice the file's normal maximum size, in
// case another program has written to it.
func (w *WorkedSettings) read() ([]string, error) {
	f, err := os.Open(w.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, 2*maxWorked*workedLine))
	return strings.Fields(string(text)), err
}

// hashOf returns the line under which a part's setting is stored. A hash has a fixed length, and keeps the values of
// flags out of the file.
func hashOf(name string, setting []string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q", name, setting))
	return fmt.Sprintf("%x", sum[:16])
}

// AbsolutePaths returns the Setting of a part whose flags are paths. They are made absolute, because the same relative
// path names another file in another working directory. An empty path stays empty.
func AbsolutePaths(paths ...string) (setting []string) {
	for _, path := range paths {
		if abs, err := filepath.Abs(path); err == nil && path != "" {
			path = abs
		}
		setting = append(setting, path)
	}
	return setting
}

// Has reports whether the named part has worked with this setting, in this process or an earlier one. If the file could
// not be read in time, it reports true for all, so that a share that hangs does not stop the jobs.
func (w *WorkedSettings) Has(name string, setting []string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unknown || slices.Contains(w.known, hashOf(name, setting))
}

// Add notes that the named part works with this setting, so that a later failure counts as an outage. It saves a new
// setting to the file once StartSaving has been called. A nil setting is ignored.
func (w *WorkedSettings) Add(ctx context.Context, name string, setting []string) {
	if setting == nil {
		return
	}
	hash := hashOf(name, setting)
	w.mu.Lock()
	if !slices.Contains(w.known, hash) {
		w.known, w.unsaved = append(w.known, hash), append(w.unsaved, hash)
	}
	w.mu.Unlock()
	w.save(ctx)
}

// StartSaving writes the settings that have worked so far, and lets Add write later ones. It must not be called before
// the process owns its folder, because belfry up may yet refuse the folder, and must then leave it unchanged.
func (w *WorkedSettings) StartSaving(ctx context.Context) {
	w.mu.Lock()
	w.saving = w.path != ""
	w.mu.Unlock()
	w.save(ctx)
}

// save appends the settings that are not in the file yet, if StartSaving has allowed that. A failure is only logged,
// because the jobs can run without the file.
func (w *WorkedSettings) save(ctx context.Context) {
	var fresh []string
	w.mu.Lock()
	if w.saving {
		fresh, w.unsaved = w.unsaved, nil
	}
	w.mu.Unlock()
	if len(fresh) == 0 {
		return
	}
	err := blocking.Run(ctx, &w.guard, w.path, workedWait, func() error { return w.write(fresh) })
	if err != nil && ctx.Err() == nil {
		w.log.Info("cannot save which settings have worked, so the next start takes a missing file for a mistake", "error", err)
	}
}

// write appends hashes to the file, so that processes do not overwrite each other's. If the file has reached maxWorked
// lines, only its newer half is kept.
func (w *WorkedSettings) write(lines []string) error {
	if err := os.MkdirAll(filepath.Dir(w.path), 0o700); err != nil {
		return err
	}
	flags := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	stored, _ := w.read() // it may be missing
	if len(stored) >= maxWorked {
		lines = append(stored[len(stored)-maxWorked/2:], lines...)
		flags |= os.O_TRUNC
	}
	f, err := os.OpenFile(w.path, flags, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(strings.Join(lines, "\n") + "\n")
	return errors.Join(err, f.Close())
}
