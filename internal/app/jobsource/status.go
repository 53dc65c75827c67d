package jobsource

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

const (
	// settleLimit is how long a scheduler waits for its job files at the most. It leaves time to remove missing jobs.
	settleLimit = (pollsToRemove + 5) * pollEvery
	// settleCheckEvery is how often it checks meanwhile.
	settleCheckEvery = 20 * time.Millisecond
)

// Status says whether the job files of a process are applied. A Source writes it. It is a value of its own, because the scheduler
// and the metrics start before the source. The zero value is ready to use, and safe for concurrent use.
type Status struct {
	problem atomic.Pointer[member.JobFiles]
	// settled is when the last poll began that either left nothing to apply, or reported why the files cannot be
	// applied. It is nil at first.
	settled atomic.Pointer[time.Time]
}

// Problem returns why job files are not applied, in the form in which a scheduler's heartbeats carry that to belfry status.
// It returns nil while nothing is wrong.
func (s *Status) Problem() *member.JobFiles { return s.problem.Load() }

// AwaitSettled waits until the job files are applied as they were at since or later, or the source has reported why they cannot be.
// After settleLimit it warns and returns, because the stored jobs must not wait for ever.
func (s *Status) AwaitSettled(ctx context.Context, since time.Time, log *slog.Logger) {
	deadline := time.Now().Add(settleLimit)
	for time.Now().Before(deadline) {
		settled := s.settled.Load()
		if settled != nil && !settled.Before(since) {
			return
		}
		if !clock.Sleep(ctx, settleCheckEvery) {
			return
		}
	}
	log.Warn("the job files are not applied yet; using the jobs that are stored in Kafka until they are")
}

// UnreadyUntilSettled returns a check for /readyz, which fails until the job files have been applied once, or the source has
// reported why they cannot be. A script that waits for belfry up to be ready may run one of their jobs next.
func (s *Status) UnreadyUntilSettled(process string, since time.Time) func(time.Time) []readiness.Reason {
	return func(time.Time) []readiness.Reason {
		if s.settled.Load() != nil {
			return nil
		}
		return []readiness.Reason{{Code: readiness.Starting, Of: process, Detail: "applying the job files", Since: since.UTC()}}
	}
}

// OpenPaths opens an optional part for each path of --jobs, so that a path that has never existed is refused as a mistake at the
// start. The Source reports a path that has gone since.
func OpenPaths(ctx context.Context, parts *lifecycle.Parts, stack *lifecycle.Stack, paths []string) {
	for _, path := range paths {
		stat := func() error {
			_, err := os.Stat(path)
			return err
		}
		parts.Open(ctx, stack, lifecycle.Part{
			Name: lifecycle.PartJobFiles, Setting: lifecycle.AbsolutePaths(path),
			Try: func(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
				if err := parts.CheckFile(ctx, path, stat); err != nil {
					return lifecycle.Result{Err: fmt.Errorf("--jobs: %w", err), Usage: true, ReportedElsewhere: true}
				}
				return lifecycle.Result{}
			},
		})
	}
}
