package site

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// speedSample is how long ShellsPerSecond measures.
const speedSample = 3 * time.Second

// ShellsPerSecond measures how many empty shell scripts this machine runs in a second, on all of its CPUs. Tests choose their
// load from it. It involves no part of Belfry, so a Belfry that has become slower does not get an easier test.
func ShellsPerSecond(ctx context.Context) (float64, error) {
	var ran atomic.Int64
	var group errgroup.Group
	end := time.Now().Add(speedSample)
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() error {
			for time.Now().Before(end) {
				if err := exec.CommandContext(ctx, "/bin/sh", "-c", ":").Run(); err != nil {
					return fmt.Errorf("measuring the machine: %w", err)
				}
				ran.Add(1)
			}
			return nil
		})
	}
	err := group.Wait()
	return float64(ran.Load()) / speedSample.Seconds(), err
}
