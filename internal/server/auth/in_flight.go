package auth

import (
	"context"
	"fmt"
	"sync"
)

const (
	// maxOpen limits the requests of a principal that have not ended, and maxStreams the streams
	// among them. maxAllStreams limits the streams of all principals. It leaves a quarter of a
	// server's connections for other requests.
	maxOpen       = 256
	maxStreams    = 128
	maxAllStreams = 3072
	// A higher Options.Rate raises maxOpen to the requests of a second, up to maxOpenAtAnyRate.
	maxOpenAtAnyRate = 1024
)

// inFlight counts what is open, by key.
type inFlight struct {
	mu    sync.Mutex
	byKey map[string]int
	total int
}

// enter counts one more, unless the key has most or all keys have total. The caller must then
// call leave.
func (f *inFlight) enter(key string, most, total int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byKey[key] >= most || f.total >= total {
		return false
	}
	if f.byKey == nil {
		f.byKey = map[string]int{}
	}
	f.byKey[key]++
	f.total++
	return true
}

func (f *inFlight) leave(key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total--
	if f.byKey[key]--; f.byKey[key] == 0 {
		delete(f.byKey, key)
	}
}

// TooManyStreamsError means that a principal, or the server, has too many open streams.
type TooManyStreamsError struct{ Name string }

// Error implements error.
func (e *TooManyStreamsError) Error() string {
	return fmt.Sprintf("too many open streams: the limit for %s is %d, and %d for the server. Close some, or try again later", e.Name, maxStreams, maxAllStreams)
}

// streamSlot is a request's place among the streams of its principal.
type streamSlot struct {
	streams *inFlight
	name    string
	held    bool
}

type streamSlotKey struct{}

// BeginStream counts a request as a stream until its handler returns, or returns a
// *TooManyStreamsError. Handlers call it once before a response that can stay open for long.
func BeginStream(ctx context.Context) error {
	slot, ok := ctx.Value(streamSlotKey{}).(*streamSlot)
	if !ok {
		return nil
	}
	if slot.held = slot.streams.enter(slot.name, maxStreams, maxAllStreams); !slot.held {
		return &TooManyStreamsError{slot.name}
	}
	return nil
}

func (s *streamSlot) release() {
	if s.held {
		s.streams.leave(s.name)
	}
}
