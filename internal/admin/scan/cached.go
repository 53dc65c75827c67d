package scan

import (
	"context"
	"time"
)

// ReadOncePerJob remembers the results of read, and stores its first error in failed.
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

// Cached returns a function that waits two seconds for the answer of ask, and reuses that for a time.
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
