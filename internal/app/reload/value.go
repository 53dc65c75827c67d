package reload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/blocking"
)

// currentWait is how long a TLS handshake or an HTTP call waits for the check of its files.
const currentWait = time.Second

// Value is a value that is read from files, and read again when one of them has changed. If that fails, the earlier
// value stays, because a certificate and its key are not replaced in one step. It is safe for concurrent use.
type Value[T any] struct {
	load  func() (*T, error)
	files []string

	guard  blocking.Guard
	loaded atomic.Pointer[version[T]]
}

// version is a value with the state that its files had when it was read.
type version[T any] struct {
	value *T
	from  []os.FileInfo // nil if a file was missing just before it was read
	// isFinal says that a file is a pipe, which can only be read once.
	isFinal bool
}

// New returns a Value that load reads from the named files. Nothing is read before the first Refresh.
func New[T any](load func() (*T, error), files ...string) *Value[T] {
	return &Value[T]{load: load, files: files}
}

// Last returns the value that was read last, without looking at the files. It returns nil if none has been read yet.
func (v *Value[T]) Last() *T {
	if loaded := v.loaded.Load(); loaded != nil {
		return loaded.value
	}
	return nil
}

// Current checks the files for a change, and returns the newest value that could be read. It waits for at most a
// second, because a connection is waiting too. It returns nil until a Refresh has succeeded.
func (v *Value[T]) Current() *T {
	if v.Last() == nil {
		return nil
	}
	_ = v.refreshWithin(context.Background(), currentWait) // the next Refresh returns the error
	return v.Last()
}

// Refresh reads the value if it has not been read yet, or its files have changed. An optional part calls it
// every few seconds, and reports the error.
func (v *Value[T]) Refresh(ctx context.Context) error {
	return v.refreshWithin(ctx, lifecycle.FileWait)
}

// refreshWithin reloads the value if its files have changed. It gives up after limit with an error that names the
// files, because they may be on a share that hangs.
func (v *Value[T]) refreshWithin(ctx context.Context, limit time.Duration) error {
	err := blocking.Run(ctx, &v.guard, "", limit, v.loadIfChanged)
	if errors.Is(err, blocking.ErrTimedOut) {
		return fmt.Errorf("reading %s: %w", strings.Join(v.files, " and "), err)
	}
	return err
}

// loadIfChanged reads the value unless all its files are as they were at the last read. After an error, the earlier
// value stays. A value that came from a pipe is never read again.
func (v *Value[T]) loadIfChanged() error {
	have := v.loaded.Load()
	if have != nil && have.isFinal {
		return nil
	}
	found := statAll(v.files)
	if have != nil && found != nil && slices.EqualFunc(found, have.from, sameVersion) {
		return nil
	}
	value, err := v.load()
	if err == nil {
		v.loaded.Store(&version[T]{value, found, slices.ContainsFunc(found, isPipe)})
	}
	return err
}

// statAll returns the metadata of the named files. It returns nil if one is missing, as it is for a moment while
// certbot replaces it.
func statAll(names []string) (all []os.FileInfo) {
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return nil
		}
		all = append(all, info)
	}
	return all
}

// isPipe reports whether a file is anything but a regular one, such as a shell's <(…), which cannot be read twice.
func isPipe(info os.FileInfo) bool { return !info.Mode().IsRegular() }

// sameVersion reports whether a file was neither replaced nor written between two calls of os.Stat.
func sameVersion(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}
