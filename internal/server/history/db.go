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
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Options are the settings of a DB.
type Options struct {
	// Path is the path of the file. SQLite creates two more files with the
	// suffixes -wal and -shm, and this package an empty one with the suffix
	// -lock.
	Path string
	// Names are the names of the topics. Default: those with
	// topic.DefaultPrefix.
	Names topic.Names
	// Shards is the number of shards. Records of a job in the partition of
	// another shard are treated as unreadable; zero disables this check.
	Shards int32
	// KeepFor is how long runs are kept after their end, or after their last event
	// if they have not ended. Default: 90 days.
	KeepFor time.Duration
	// KeepPerJob is the maximum number of ended runs, and of skips, for each
	// job. Default: 10,000.
	KeepPerJob int
	// Now returns the time for the answers of admin.Reader. Default: time.Now.
	Now func() time.Time
	Log *slog.Logger // nil discards messages
	// KafkaProblems, if set, tells Status what keeps Kafka from taking records.
	KafkaProblems func(context.Context) []admin.Problem
	// Delivery answers for DB.Delivery. It may be nil.
	Delivery func(context.Context) *diagnosis.Delivery
	// Standby describes a passive Kafka. It may be nil, or return nil.
	Standby func(context.Context) *diagnosis.Standby
	// Yield, if set, is called before the events of each job are folded. It may wait while the
	// processors have more urgent work. Queries go on meanwhile.
	Yield func()

	// maxPages limits the size of the file, so that tests can fill it.
	maxPages int
}

// The defaults of Options.
const (
	keepFor    = 90 * 24 * time.Hour
	keepPerJob = 10_000
)

// DB is the run history in a file. It implements admin.Reader. Any number of
// goroutines can query it, but only one can fold and prune.
type DB struct {
	o      Options
	packer *packer
	lock   *os.File

	// using is locked for reading while the file is used, and for writing while
	// it is replaced or closed.
	using sync.RWMutex
	file  *file // nil after Close

	folding   sync.Mutex // held while writing
	pruning   pruning
	damaged   atomic.Bool // a query found damage; the next fold rebuilds the file
	lastError atomic.Pointer[string]
	members   memberView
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
	d := &DB{o: o, packer: newPacker()}
	if err := d.lockFile(); err != nil {
		return nil, err
	}
	if err := d.open(ctx); err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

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
		return errors.Join(fmt.Errorf("another process uses the history file %s; each server needs its own", d.o.Path), f.Close())
	}
	d.lock = f
	return nil
}

func (d *DB) open(ctx context.Context) error {
	f, err := openFile(ctx, d.o)
	if why := setAsideFor(err); why != "" {
		if f, err = d.recreate(ctx, why, err); err != nil {
			return err
		}
	}
	if err != nil {
		return fmt.Errorf("opening the history file %s: %w", d.o.Path, err)
	}
	d.file = f
	return d.members.load(ctx, f)
}

// setAsideFor returns why a file that cannot be opened must be set aside, or ""
// if it must not.
func setAsideFor(err error) string {
	switch {
	case errors.Is(err, errLater):
		return "later"
	case isDamage(err), errors.Is(err, errLayout), isCode(err, sqlite3.SQLITE_ERROR): // such as an unsupported file format
		return "damaged"
	}
	return ""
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
	f, err := openFile(ctx, d.o)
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
	d.using.Lock()
	defer d.using.Unlock()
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
	d.members.forget()
	return ErrRebuilt
}

// Close waits for all queries and closes the file.
func (d *DB) Close() error {
	d.using.Lock()
	defer d.using.Unlock()
	if d.file == nil {
		return nil
	}
	d.flushHeartbeats()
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

// isDamage reports whether the error means that the file is damaged.
func isDamage(err error) bool {
	return isCode(err, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB) || errors.Is(err, errPacked)
}

// isFull reports whether the error means that there is no space left.
func isFull(err error) bool {
	return isCode(err, sqlite3.SQLITE_FULL) || errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

func isCode(err error, codes ...int) bool {
	var e *sqlite.Error
	if !errors.As(err, &e) {
		return false
	}
	for _, code := range codes {
		if e.Code()&0xff == code { // ignores the extended part of the code
			return true
		}
	}
	return false
}

func (d *DB) now() time.Time {
	if d.o.Now == nil {
		return time.Now()
	}
	return d.o.Now()
}
