package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
)

// renewWait is how long a TLS handshake or an HTTP call waits for a look at its files.
const renewWait = time.Second

// renewed has a value that is read from files, and read again when one of them has changed. If that fails,
// the earlier value stays: a certificate and its key are not renewed in one step. It is safe for concurrent use.
type renewed[T any] struct {
	load  func() (*T, error)
	files []string

	guard  blocking.Guard
	loaded atomic.Pointer[loadedValue[T]]
}

type loadedValue[T any] struct {
	value *T
	from  []os.FileInfo // nil if a file was missing just before it was read
	// isFinal says that a file is a pipe, which can only be read once.
	isFinal bool
}

// current returns the newest value that could be read, or nil.
func (r *renewed[T]) current() *T {
	if r.loaded.Load() == nil { // the part keeps trying
		return nil
	}
	_ = r.refreshWithin(context.Background(), renewWait) // the part reports it
	return r.loaded.Load().value
}

// refresh is the try of a part.
func (r *renewed[T]) refresh(ctx context.Context, _ *roles) error {
	return r.refreshWithin(ctx, fileWait)
}

func (r *renewed[T]) refreshWithin(ctx context.Context, limit time.Duration) error {
	err := blocking.Run(ctx, &r.guard, "", limit, r.loadIfChanged)
	if errors.Is(err, blocking.ErrTimedOut) {
		return fmt.Errorf("reading %s: %w", strings.Join(r.files, " and "), err)
	}
	return err
}

func (r *renewed[T]) loadIfChanged() error {
	have := r.loaded.Load()
	if have != nil && have.isFinal {
		return nil
	}
	found := statAll(r.files)
	if have != nil && found != nil && slices.EqualFunc(found, have.from, sameVersion) {
		return nil
	}
	value, err := r.load()
	if err == nil {
		r.loaded.Store(&loadedValue[T]{value, found, slices.ContainsFunc(found, isPipe)})
	}
	return err
}

// statAll returns nil if a file is missing, as it is for a moment while certbot replaces it.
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

func isPipe(info os.FileInfo) bool { return !info.Mode().IsRegular() }

func sameVersion(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}
