package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// perSecond is the number of calls or messages that are due at each full second.
	perSecond    = 100
	latenessSpan = 12 * time.Second
	// latenessGoal is how far Belfry's p99 may be above the bare client's, in milliseconds.
	latenessGoal = 50
)

// receiver is where calls or messages arrive.
type receiver struct {
	// action sends to the receiver.
	action job.Action
	// bare sends the same once, without Belfry, and names due as its due time.
	bare  func(ctx context.Context, due time.Time) error
	close func()
}

// openReceiver starts a receiver that calls arrived with the due time of all that it gets.
type openReceiver func(ctx context.Context, in *installation, arrived func(due time.Time)) (receiver, error)

// lateness measures how long after its due time an action arrives, first from a bare client
// and then from Belfry.
func (b *bench) lateness(ctx context.Context, start starter, open openReceiver) error {
	_, err := b.withoutBaseline().compare([]metric{
		{name: "bare p50 ms"}, {name: "bare p99 ms"}, {name: "p50 ms"}, {name: "p99 ms"}, {name: "p99 - bare ms", limit: latenessGoal},
	}, func(bin string) ([]float64, error) { return b.latenessRound(ctx, bin, start, open) })
	return err
}

// withoutBaseline returns b for a part whose measure is the bare client.
func (b *bench) withoutBaseline() *bench {
	alone := *b
	alone.baseline = ""
	return &alone
}

func (b *bench) latenessRound(ctx context.Context, bin string, start starter, open openReceiver) ([]float64, error) {
	in, err := start(ctx, bin)
	if err != nil {
		return nil, err
	}
	defer in.close()
	got := &arrivals{late: map[int64][]time.Duration{}}
	to, err := open(ctx, in, got.add)
	if err != nil {
		return nil, err
	}
	defer to.close()

	span := b.span(latenessSpan)
	from := time.Now().Add(2 * time.Second).Truncate(time.Second)
	if err := sendBare(ctx, to, from, span); err != nil {
		return nil, fmt.Errorf("the bare client: %w", err)
	}
	bare50, bare99, err := got.quantiles(ctx, from, span)
	if err != nil {
		return nil, fmt.Errorf("the bare client: %w", err)
	}

	if err := in.apply(ctx, perSecond, func(i int) job.Job {
		j := everySecond(i)
		j.Action = to.action
		return j.WithDefaults()
	}); err != nil {
		return nil, err
	}
	// Ignore the due times within the first lead, whose runs could not be staged in time.
	p50, p99, err := got.quantiles(ctx, time.Now().Add(lead+2*time.Second).Truncate(time.Second), span)
	return []float64{bare50, bare99, p50, p99, p99 - bare99}, err
}

// sendBare sends perSecond times at each full second, each from a goroutine of its own.
func sendBare(ctx context.Context, to receiver, from time.Time, span time.Duration) error {
	for due := from; due.Before(from.Add(span)); due = due.Add(time.Second) {
		var senders sync.WaitGroup
		errs := make([]error, perSecond)
		for i := range errs {
			senders.Go(func() {
				if errs[i] = site.Wait(ctx, time.Until(due)); errs[i] == nil {
					errs[i] = to.bare(ctx, due)
				}
			})
		}
		senders.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

// arrivals holds the lateness of what has arrived, by due time in seconds since 1970.
type arrivals struct {
	mu   sync.Mutex
	late map[int64][]time.Duration
}

func (a *arrivals) add(due time.Time) {
	late := time.Since(due)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.late[due.Unix()] = append(a.late[due.Unix()], late)
}

func (a *arrivals) between(from, to time.Time) (late []time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for second := from.Unix(); second < to.Unix(); second++ {
		late = append(late, a.late[second]...)
	}
	return late
}

// quantiles waits for all that is due within span after from, and returns the median and
// the p99 of its lateness in milliseconds. It fails if too few or too many arrive.
func (a *arrivals) quantiles(ctx context.Context, from time.Time, span time.Duration) (p50, p99 float64, err error) {
	to, want := from.Add(span), perSecond*int(span/time.Second)
	var late []time.Duration
	for len(late) < want && time.Since(to) < instantLimit {
		if err := site.Wait(ctx, max(time.Until(to), time.Second)); err != nil {
			return 0, 0, err
		}
		late = a.between(from, to)
	}
	if len(late) != want {
		return 0, 0, fmt.Errorf("%d arrived for %d due times", len(late), want)
	}
	slices.Sort(late)
	return milliseconds(late[want/2]), milliseconds(late[want*99/100]), nil
}
