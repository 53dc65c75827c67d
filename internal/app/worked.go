package app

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

// workedSettings tells an outage from a mistake: a missing file is a typo if it has never been there, and an
// outage after a reboot if it has. Several processes may share the file. It is safe for concurrent use.
type workedSettings struct {
	path  string // empty if the process has no folder
	log   *slog.Logger
	guard blocking.Guard
	// unknown says that the file hangs. All settings then count as working, because the jobs should run.
	unknown bool

	mu      sync.Mutex
	known   []string
	unsaved []string
	saving  bool
}

func readWorked(ctx context.Context, folder string, log *slog.Logger) *workedSettings {
	w := &workedSettings{log: log}
	if folder == "" {
		return w
	}
	w.path = filepath.Join(folder, workedFile)
	known, err := blocking.Call(ctx, &w.guard, w.path, workedWait, w.read)
	w.known, w.unknown = known, errors.Is(err, blocking.ErrTimedOut)
	return w
}

func (w *workedSettings) read() ([]string, error) {
	f, err := os.Open(w.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, 2*maxWorked*workedLine))
	return strings.Fields(string(text)), err
}

// hashOf includes the working directory only through the values, which must be absolute if they are paths.
func hashOf(name string, setting []string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q", name, setting))
	return fmt.Sprintf("%x", sum[:16])
}

// absolutePaths returns the setting of a part whose flags are paths.
func absolutePaths(paths ...string) (setting []string) {
	for _, path := range paths {
		if abs, err := filepath.Abs(path); err == nil && path != "" {
			path = abs
		}
		setting = append(setting, path)
	}
	return setting
}

func (w *workedSettings) has(name string, setting []string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unknown || slices.Contains(w.known, hashOf(name, setting))
}

// add notes that a setting works. A nil setting is ignored.
func (w *workedSettings) add(ctx context.Context, name string, setting []string) {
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

// startSaving is called once the process owns its folder. Before that, `belfry up` may yet refuse the folder.
func (w *workedSettings) startSaving(ctx context.Context) {
	w.mu.Lock()
	w.saving = w.path != ""
	w.mu.Unlock()
	w.save(ctx)
}

func (w *workedSettings) save(ctx context.Context) {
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

// write appends lines, so that processes do not overwrite each other's. It cuts a file that has grown too long.
func (w *workedSettings) write(lines []string) error {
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
