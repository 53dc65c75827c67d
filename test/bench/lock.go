package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// lockWaiters is the number of jobs that want the lock at the same instant.
const lockWaiters = 40

func (b *bench) lockInUp(ctx context.Context) error    { return b.lock(ctx, 100, b.inUp) }
func (b *bench) lockOnKafka(ctx context.Context) error { return b.lock(ctx, 1000, b.membersOnKafka()) }

// lock measures the time from the end of a command that holds a lock to the start of the next,
// and the time that one record takes from a bare producer to a consumer. The goal is in milliseconds.
func (b *bench) lock(ctx context.Context, goal float64, start starter) error {
	metrics := []metric{{name: "bare p50 ms"}, {name: "p50 ms", limit: goal}, {name: "worst ms"}}
	return b.inRounds(ctx, metrics, start, lockRound)
}

func lockRound(ctx context.Context, in *installation) ([]float64, error) {
	runs, err := in.runOnce(ctx, lockWaiters, func(j *job.Job) { j.Lock, j.LockPermits = "mysql", 1 })
	if err != nil {
		return nil, err
	}
	echo, err := in.newEcho(ctx)
	if err != nil {
		return nil, err
	}
	defer echo.Close()
	var bare, gaps []float64
	for i, next := range runs[1:] {
		began := time.Now()
		if err := echo.roundTrip(ctx); err != nil {
			return nil, err
		}
		bare = append(bare, milliseconds(time.Since(began)))
		gaps = append(gaps, milliseconds(next.Outcome.StartedAt.Sub(runs[i].Outcome.EndedAt)))
	}
	if least := slices.Min(gaps); least < 0 {
		return nil, fmt.Errorf("two commands held the lock together for %.2f ms", -least)
	}
	return []float64{site.Median(bare), site.Median(gaps), slices.Max(gaps)}, nil
}

// runOnce runs n jobs that are due at the same instant. It returns their finished events in the order of their starts.
func (in *installation) runOnce(ctx context.Context, n int, change func(*job.Job)) ([]run.Event, error) {
	due := time.Now().Add(lead).Truncate(time.Second)
	if err := in.apply(ctx, n, in.stamps.jobs(func(i int) job.Job {
		j := everySecond(i)
		j.Schedule, j.Seconds = "@at "+due.Format(time.RFC3339), false
		change(&j)
		return j
	})); err != nil {
		return nil, err
	}
	finished, err := in.finished(ctx, n, due, due.Add(time.Minute))
	if err == nil && len(finished) != n {
		err = fmt.Errorf("%d of %d runs succeeded", len(finished), n)
	}
	return slices.SortedFunc(maps.Values(finished), func(a, b run.Event) int { return a.Outcome.StartedAt.Compare(b.Outcome.StartedAt) }), err
}
