package history

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/fold"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/prune"
	"github.com/belfry-cron/belfry/internal/server/history/read"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// The defaults of Options.
const (
	keepFor    = 90 * 24 * time.Hour
	keepPerJob = 10_000
)

// DB is the run history in a file. It implements admin.Reader. Any number of
// goroutines can query it, but only one can fold and prune.
type DB struct {
	*read.Reader

	o       Options
	members *model.Members
	lock    *os.File

	// inUse is locked for reading while the file is used, and for writing while
	// it is replaced or closed.
	inUse sync.RWMutex
	file  *file // nil after Close

	folding   sync.Mutex  // held while writing
	damaged   atomic.Bool // a query found damage; the next fold rebuilds the file
	lastError atomic.Pointer[string]
}

// ErrRebuilt means that the file was damaged and has been replaced by an empty
// one. The caller must continue from Offsets, which is empty.
var ErrRebuilt = errors.New("the history file was damaged; it has been set aside and is being rebuilt")

// ErrClosed means that the DB has been closed.
var ErrClosed = errors.New("the history file is closed")

// Open opens the file, creates it if it does not exist, and migrates it to the
// current layout. A file that is damaged or from a later release is renamed to
// PATH.damaged-TIME or PATH.later-TIME, replacing the last such file, and a new
// one is created. Offsets is then empty, and folding the log fills the file
// again. Only one process can open the file; others get an error.
func Open(ctx context.Context, o Options) (*DB, error) {
	if o.Names == (topic.Names{}) {
		o.Names.Prefix = topic.DefaultPrefix
	}
	if o.KeepFor <= 0 {
		o.KeepFor = keepFor
	}
	if o.KeepPerJob <= 0 {
		o.KeepPerJob = keepPerJob
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	d := &DB{o: o, members: &model.Members{}}
	d.Reader = read.New(o, d.members, d.reading)
	if err := d.lockFile(); err != nil {
		return nil, err
	}
	if err := d.open(ctx); err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

// ErrInUse is wrapped by the error of Open if another server has the file.
var ErrInUse = errors.New("another process uses the history file")

// IsLocked reports whether Open has failed because a program such as sqlite3 has a transaction open.
func IsLocked(err error) bool { return schema.IsBusy(err) }

// lockFile locks the file against other processes.
func (d *DB) lockFile() error {
	if err := os.MkdirAll(filepath.Dir(d.o.Path), 0o700); err != nil {
		return fmt.Errorf("creating the folder of the history file: %w", err)
	}
	f, err := os.OpenFile(d.o.Path+"-lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("opening the history file: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return errors.Join(fmt.Errorf("%w %s; each server needs its own", ErrInUse, d.o.Path), f.Close())
	}
	d.lock = f
	return nil
}

// file is an open SQLite file.
type file struct {
	w      *fold.Writer
	pruner *prune.Pruner
	read   *read.File
}

func (d *DB) openFile(ctx context.Context) (*file, error) {
	w, err := fold.Open(ctx, d.o, d.members)
	if err != nil {
		return nil, err
	}
	r, err := read.OpenFile(d.o.Path)
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return &file{w: w, pruner: prune.New(d.o, w, d.members), read: r}, nil
}

func (f *file) close() error { return errors.Join(f.read.Close(), f.w.Close()) }

// using calls do with the file, and keeps that from being replaced or closed meanwhile.
func (d *DB) using(do func(*file) error) error {
	d.inUse.RLock()
	defer d.inUse.RUnlock()
	if d.file == nil {
		return ErrClosed
	}
	return do(d.file)
}

// reading runs a query, and notes if that finds damage.
func (d *DB) reading(query func(*read.File) error) error {
	err := d.using(func(f *file) error { return query(f.read) })
	if schema.IsDamage(err) {
		d.damaged.Store(true)
	}
	return err
}

func (d *DB) open(ctx context.Context) error {
	f, err := d.openFile(ctx)
	if why := schema.SetAsideFor(err); why != "" {
		if f, err = d.recreate(ctx, why, err); err != nil {
			return err
		}
	}
	if err != nil {
		return fmt.Errorf("opening the history file %s: %w", d.o.Path, err)
	}
	d.file = f
	return nil
}

// recreate sets the file aside and creates an empty one.
func (d *DB) recreate(ctx context.Context, why string, because error) (*file, error) {
	earlier, err := filepath.Glob(escaped(d.o.Path) + "." + why + "-*")
	if err != nil {
		return nil, fmt.Errorf("finding files that were set aside before: %w", err)
	}
	for _, path := range earlier {
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("removing the file that was set aside before: %w", err)
		}
	}
	aside := d.o.Path + "." + why + "-" + time.Now().UTC().Format("20060102T150405Z")
	if err := os.Rename(d.o.Path, aside); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("setting the history file aside: %w", err)
	}
	for _, more := range []string{"-wal", "-shm"} {
		if err := os.Remove(d.o.Path + more); err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("setting the history file aside: %w", err)
		}
	}
	d.o.Log.Warn("the history file cannot be used; it has been renamed and is being rebuilt from Kafka",
		"file", d.o.Path, "set_aside", aside, "reason", because)
	f, err := d.openFile(ctx)
	if err != nil {
		return nil, fmt.Errorf("creating the history file %s: %w", d.o.Path, err)
	}
	return f, nil
}

// escaped returns a pattern that only matches the path.
func escaped(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

// Rebuild replaces a file that is damaged, or does not fit the log, and returns
// ErrRebuilt.
func (d *DB) Rebuild(ctx context.Context, because error) error {
	d.inUse.Lock()
	defer d.inUse.Unlock()
	if d.file == nil {
		return ErrClosed
	}
	d.damaged.Store(true) // if there is no new file now, Offsets tries again
	if err := d.file.close(); err != nil {
		d.o.Log.Warn("cannot close the damaged history file; replacing it anyway", "error", err)
	}
	f, err := d.recreate(ctx, "damaged", because)
	if err != nil {
		return err
	}
	d.file = f
	d.damaged.Store(false)
	return ErrRebuilt
}

// Close waits for all queries and closes the file.
func (d *DB) Close() error {
	d.inUse.Lock()
	defer d.inUse.Unlock()
	if d.file == nil {
		return nil
	}
	d.file.w.FlushHeartbeats()
	err := d.file.close()
	d.file = nil
	return errors.Join(err, d.lock.Close())
}

// LastError describes why nothing can be folded, such as a full disk. It is empty
// if there is no problem.
func (d *DB) LastError() string {
	if words := d.lastError.Load(); words != nil {
		return *words
	}
	return ""
}
