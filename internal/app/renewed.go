package app

import (
	"log/slog"
	"os"
	"slices"
	"sync"
)

// Renewed calls load, and returns a function that has the result. That calls load again when one of the
// files has changed. If it fails, the earlier result stays: a certificate and its key are not renewed in one step.
func Renewed[T any](log *slog.Logger, load func() (T, error), files ...string) (current func() T, err error) {
	loaded := regularFiles(files)
	value, err := load()
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var logged string
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		found := regularFiles(files)
		if found == nil || slices.EqualFunc(found, loaded, sameVersion) {
			return value
		}
		renewed, err := load()
		if err == nil {
			value, loaded, logged = renewed, found, ""
		} else if err.Error() != logged {
			logged = err.Error()
			log.Warn("cannot use a changed certificate file, so the previous certificate stays in use", "error", err)
		}
		return value
	}, nil
}

// regularFiles returns nil if a file is missing, or is a pipe, which can only be read once.
func regularFiles(names []string) (all []os.FileInfo) {
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil || !info.Mode().IsRegular() {
			return nil
		}
		all = append(all, info)
	}
	return all
}

func sameVersion(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}
