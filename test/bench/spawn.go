package main

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// goalOverSpawn is how much later than with os/exec alone 100 commands may start, at the 99th percentile.
const goalOverSpawn = 1.25

// spawnP99 starts n commands at each full second with os/exec alone, with pipes for their output.
// It returns the 99th percentile of their lateness in milliseconds.
func (b *bench) spawnP99(ctx context.Context, n int) (float64, error) {
	var all []time.Duration
	for range b.span(instantSpan) / time.Second {
		due := time.Now().Truncate(time.Second).Add(time.Second)
		if err := site.Wait(ctx, time.Until(due)); err != nil {
			return 0, err
		}
		late, errs := make([]time.Duration, n), make([]error, n)
		var next atomic.Int64
		var slots sync.WaitGroup
		for range instantSlots {
			slots.Go(func() {
				for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
					cmd := exec.CommandContext(ctx, "/bin/true")
					cmd.Stdout, cmd.Stderr = io.Discard, struct{ io.Writer }{io.Discard} // two pipes
					if errs[i] = cmd.Start(); errs[i] == nil {
						late[i] = time.Since(due)
						errs[i] = cmd.Wait()
					}
				}
			})
		}
		slots.Wait()
		if err := errors.Join(errs...); err != nil {
			return 0, err
		}
		all = append(all, late...)
	}
	slices.Sort(all)
	return milliseconds(all[(len(all)-1)*99/100]), nil
}
