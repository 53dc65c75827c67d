package scan

import (
	"context"
	"time"
)

// ReadOncePerJob returns a function that calls read once for each job's name, and remembers the result. It stores the first
// error in failed and then reads no more, so that code which cannot return errors can look up jobs.
func ReadOncePerJob[T any](read func(name string) (T, error), failed *error) func(name string) T {
	known := map[string]T{}
	return func(name string) T {
		if _, asked := known[name]; !asked && *failed == nil {
			known[name], *failed = read(name)
		}
		return known[name]
	}
}

// StatusReuse is how long a server reuses what Kafka has said for a status.
const StatusReuse = 5 * time.Second

// Cached returns a function that calls ask, and reuses its answer for a time. Concurrent callers share one call,
// which gets two seconds. So a server's pages do not each ask Kafka, or hang while it is down.
func Cached[T any](reuse time.Duration, ask func(context.Context) T) func(context.Context) T {
	busy := make(chan struct{}, 1) // virtual time does not advance while a goroutine waits for a mutex
	var at time.Time
	var answer T
	return func(ctx context.Context) T {
		busy <- struct{}{}
		defer func() { <-busy }()
		if time.Since(at) >= reuse {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // other readers share the answer
			defer cancel()
			answer, at = ask(ctx), time.Now()
		}
		return answer
	}
}
