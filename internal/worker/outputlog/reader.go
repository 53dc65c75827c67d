package outputlog

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

// watchedWriter notes whether the reader of a log takes its lines. Log.drain writes, and any goroutine may ask.
type watchedWriter struct {
	w io.Writer

	mu    sync.Mutex
	since time.Time // when the write began that has not returned, or zero
	err   error     // of the last write
	lost  int       // lines that failed writes have lost
}

// Write never fails, because the next write may work: a full disk gets room, and a named pipe a new reader.
func (w *watchedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	w.since = time.Now()
	w.mu.Unlock()
	n, err := w.w.Write(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since, w.err = time.Time{}, err
	w.lost += bytes.Count(p[max(n, 0):], []byte("\n"))
	return len(p), nil
}

func (w *watchedWriter) problem() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.since.IsZero() && time.Since(w.since) > stalledAfter {
		return fmt.Errorf("its reader has not taken a line for more than %s", stalledAfter)
	}
	return w.err
}

func (w *watchedWriter) takeLost() (lost int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	lost, w.lost = w.lost, 0
	return lost
}
