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

const needsSpan = 21 * time.Second

func upstreamName(i int) string  { return fmt.Sprintf("upstream-%d", i) }
func dependantName(i int) string { return fmt.Sprintf("dependant-%d", i) }

// pairJob returns the upstream jobs first, and then one dependant for each. They are due each
// second, and jitter spreads their ends over it.
func pairJob(i, pairs int) job.Job {
	j := everySecond(i)
	j.Overlap = job.OverlapAllow
	if i < pairs {
		j.Name, j.Jitter = upstreamName(i), time.Second
		return j
	}
	j.Name, j.Schedule, j.Seconds, j.Needs = dependantName(i-pairs), "", false, []job.Need{{Job: upstreamName(i - pairs)}}
	return j
}

func (b *bench) needsInUp(ctx context.Context) error {
	return b.needs(ctx, map[int]float64{1: 100, 10: 100}, b.inUp)
}

func (b *bench) needsOnKafka(ctx context.Context) error {
	return b.needs(ctx, map[int]float64{1: 300, 10: 300, 100: 1500}, b.membersOnKafka())
}

// startMembers starts a scheduler and a worker, and waits until they are ready.
func (in *installation) startMembers(ctx context.Context, bin string) error {
	if _, err := in.startScheduler(ctx, bin); err != nil {
		return err
	}
	_, _, err := in.startReady(ctx, "worker-1", "worker", "--cluster", "cluster-a", "--slots", fmt.Sprint(instantSlots))
	return err
}

// needs measures the time from the end of a command to the start of the one that needs it.
// goals has the goal for the median in milliseconds, by edges a second.
func (b *bench) needs(ctx context.Context, goals map[int]float64, start starter) error {
	rates := slices.Sorted(maps.Keys(goals))
	if len(b.edges) > 0 {
		rates = b.edges
	}
	for _, pairs := range rates {
		b.printf("edges a second: %d\n", pairs)
		metrics := []metric{{name: "p50 ms", limit: goals[pairs]}, {name: "p99 ms"}, {name: "worst ms"}, {name: "bare p50 ms"}, {name: "p50 / bare"}}
		_, err := b.compare(metrics, func(bin string) ([]float64, error) {
			in, err := start(ctx, bin)
			if err != nil {
				return nil, err
			}
			defer in.close()
			bare, err := in.bareEdges(ctx, pairs, b.span(needsSpan)/2)
			if err != nil {
				return nil, fmt.Errorf("the bare clients: %w", err)
			}
			values, err := b.needsRound(ctx, in, pairs)
			if err != nil {
				return nil, err
			}
			return append(values, bare, values[0]/bare), nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) needsRound(ctx context.Context, in *installation, pairs int) ([]float64, error) {
	if err := in.apply(ctx, 2*pairs, in.stamps.jobs(func(i int) job.Job { return pairJob(i, pairs) })); err != nil {
		return nil, err
	}
	// Ignore the first due times, while the jobs subscribe and the brokers are cold.
	from := time.Now().Add(b.span(needsSpan)/2 + 2*time.Second).Truncate(time.Second)
	to := from.Add(b.span(needsSpan))
	if err := site.Wait(ctx, time.Until(to)+instantRest); err != nil {
		return nil, err
	}
	want := 2 * pairs * int(to.Sub(from)/time.Second)
	finished, err := in.finished(ctx, want, from, to)
	if err != nil {
		return nil, err
	}
	if len(finished) != want {
		return nil, fmt.Errorf("%d runs succeeded for %d due times", len(finished), want)
	}
	var gaps []time.Duration
	for due := from; due.Before(to); due = due.Add(time.Second) {
		for i := range pairs {
			first, second := finished[run.NewID(upstreamName(i), due, "")], finished[run.NewID(dependantName(i), due, "")]
			gaps = append(gaps, second.Outcome.StartedAt.Sub(first.Outcome.EndedAt))
		}
	}
	slices.Sort(gaps)
	if gaps[0] < 0 {
		return nil, fmt.Errorf("a command started %s before the end of the one that it needs", -gaps[0])
	}
	return []float64{milliseconds(gaps[len(gaps)/2]), milliseconds(gaps[len(gaps)*99/100]), milliseconds(gaps[len(gaps)-1])}, nil
}
