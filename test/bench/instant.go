package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// instantSlots is the number of commands that can run at the same time.
	instantSlots = 64
	instantSpan  = 20 * time.Second
	// instantRest is the pause between the last due time and reading the
	// results. Reading them earlier would delay late commands even more.
	instantRest = 3 * time.Second
	// instantLimit is the time that the last commands have to start. Commands
	// that have not started by then count as started at the limit.
	instantLimit = time.Minute
	// quietMoment is how long before a due time the processor time is read.
	quietMoment = 50 * time.Millisecond
)

// instant lets `belfry up` start n commands at each full second. The processor time of a run
// includes the broker, the keeper and the command; "up" is without the last two.
func instant(n int) func(*bench, context.Context) error {
	return func(b *bench, ctx context.Context) error {
		_, err := b.compare([]metric{
			{name: "p50 ms"},
			{name: "p99 ms", relative: true, overSpawn: 1.2},
			{name: "worst ms"},
			{name: "not started"},
			{name: "CPU µs/run", relative: true, overSpawn: 1.6},
			{name: "up µs/run"},
		}, func(bin string) ([]float64, error) {
			if bin != spawnAlone {
				return b.instantRound(ctx, bin, n, nil)
			}
			s, err := b.spawn(ctx, n)
			if err != nil {
				return nil, err
			}
			return instantRow(s, 0), nil
		})
		return err
	}
}

func instantRow(s starts, notStarted int) []float64 {
	return []float64{s.quantile(0.5), s.quantile(0.99), s.quantile(1), float64(notStarted), float64(s.tree.Microseconds()), float64(s.own.Microseconds())}
}

// instantRound gives flags to `belfry up`, and line to each command to print.
func (b *bench) instantRound(ctx context.Context, bin string, n int, flags []string, line ...string) ([]float64, error) {
	in, process, err := b.up(ctx, bin, append([]string{"--slots", fmt.Sprint(instantSlots)}, flags...)...)
	if err != nil {
		return nil, err
	}
	defer in.close()
	if err := in.apply(ctx, n, in.stamps.jobs(everySecond, line...)); err != nil {
		return nil, err
	}
	// Ignore the due times within the first lead, whose runs could not be staged in time.
	from := time.Now().Add(lead + 2*time.Second).Truncate(time.Second)
	to := from.Add(b.span(instantSpan))
	var own, tree [2]time.Duration
	for i, at := range []time.Time{from, to} {
		if err := site.Wait(ctx, time.Until(at)-quietMoment); err != nil {
			return nil, err
		}
		own[i], tree[i] = cpuOf(process.Pid())
	}
	// Do not pause the jobs: Belfry would take back the late runs.
	if err := site.Wait(ctx, instantRest); err != nil {
		return nil, err
	}
	want := n * int(to.Sub(from)/time.Second)
	finished, err := in.finished(ctx, want, from, to)
	if err != nil {
		return nil, err
	}
	late, started := make([]time.Duration, 0, want), 0
	for _, ev := range finished {
		late = append(late, ev.Outcome.StartedAt.Sub(ev.Due))
		if ev.Outcome.StartedAt.Before(to) {
			started++
		}
	}
	late = append(late, slices.Repeat([]time.Duration{instantLimit}, want-len(finished))...)
	perRun := func(cpu [2]time.Duration) time.Duration { return (cpu[1] - cpu[0]) / time.Duration(max(started, 1)) }
	return instantRow(starts{late, perRun(own), perRun(tree)}, want-len(finished)), nil
}

// finished returns the event of each run due in [from, to) that has succeeded, with the start that
// its command noted. It returns when it has n of them or when the limit has passed.
func (in *installation) finished(ctx context.Context, n int, from, to time.Time) (map[run.ID]run.Event, error) {
	ctx, cancel := context.WithDeadline(ctx, to.Add(instantLimit))
	defer cancel()
	events := make(map[run.ID]run.Event, n)
	err := fetch.Follow(ctx, in.kafka, in.names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		ev, err := topic.DecodeEvent(r.Value)
		if err != nil || ev.Type != run.EventFinished || ev.Due.Before(from) || !ev.Due.Before(to) {
			return err
		}
		if ev.Outcome.State != run.StateSucceeded {
			return fmt.Errorf("run %s of %s ended as %s", ev.Run, ev.Job, ev.Outcome.State)
		}
		if events[ev.Run] = ev; len(events) == n {
			cancel()
		}
		return nil
	})
	if errors.Is(err, context.Canceled) && len(events) == n || errors.Is(err, context.DeadlineExceeded) {
		err = in.stamps.correct(events)
	}
	return events, err
}
