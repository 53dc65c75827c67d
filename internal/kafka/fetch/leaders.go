package fetch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// leaderCheckEvery is how often a read that follows a topic looks for new leaders. A leader that
// has missed its own replacement answers without records and without an error.
const leaderCheckEvery = 3 * time.Second

// begin finds the leaders and the offsets at which the read starts and ends. It retries for as
// long as an election may take.
func (r *reader) begin(ctx context.Context) error {
	return retry(ctx, IdleTimeout, func() error { return r.findBounds(ctx) })
}

func (r *reader) findBounds(ctx context.Context) error {
	r.next, r.until = map[int32]int64{}, map[int32]int64{}
	at, err := metadata.Locate(ctx, r.cl, r.topic, slices.Collect(maps.Keys(r.from))...)
	if err != nil {
		return err
	}
	if r.from == nil {
		r.from = fromStart(slices.Collect(maps.Keys(at.Leaders)))
	}
	if len(r.from) == 0 {
		return nil
	}
	for p, leader := range at.Leaders {
		if metadata.Missing(leader.Err) {
			return fmt.Errorf("it has no partition %d", p)
		}
	}

	starts, ends, err := r.bounds(ctx, at.Leaders)
	if err != nil {
		return err
	}
	r.at, r.checked = at, time.Now()
	for p, from := range r.from {
		if limit, limited := r.limits[p]; limited {
			ends[p] = min(ends[p], limit)
		}
		r.next[p] = max(from, starts[p])
		if r.follow || r.next[p] < ends[p] {
			r.until[p] = ends[p]
		}
	}
	return nil
}

func (r *reader) bounds(ctx context.Context, leaders map[int32]metadata.Leader) (starts, ends map[int32]int64, err error) {
	starts, err = listOffsets(ctx, r.cl, r.topic, leaders, Start())
	if err != nil {
		return nil, nil, fmt.Errorf("finding its start: %w", err)
	}
	ends, err = listOffsets(ctx, r.cl, r.topic, leaders, End())
	if err != nil {
		return nil, nil, fmt.Errorf("finding its end: %w", err)
	}
	return starts, ends, nil
}

// locate returns the current leaders of the partitions that are being read.
func (r *reader) locate(ctx context.Context) (map[int32]metadata.Leader, error) {
	r.checked = time.Now()
	at, err := metadata.Locate(ctx, r.cl, r.topic, slices.Collect(maps.Keys(r.until))...)
	if err == nil && at.ID != r.at.ID {
		return nil, errRecreated
	}
	return at.Leaders, err
}

// leaderCheckDue reports whether it is time to look for new leaders although no fetch has failed.
func (r *reader) leaderCheckDue() bool {
	return r.follow && time.Since(r.checked) >= leaderCheckEvery && r.mayBeReplaced()
}

// mayBeReplaced reports whether there is another broker that could have become a leader.
func (r *reader) mayBeReplaced() bool { return len(r.cl.DiscoveredBrokers()) > 1 }

// followLeaders makes the read go on at the current leaders. If a partition has none, the former
// one is asked again.
func (r *reader) followLeaders(ctx context.Context) error {
	leaders, err := r.locate(ctx)
	for p, leader := range leaders {
		if leader.Err == nil {
			r.at.Leaders[p] = leader
		}
	}
	return err
}

// checkOffsets is called when a leader has called an offset out of range. A replaced leader says
// that of records that it never got, so only the current one counts. The read skips records that
// the retention has deleted, and fails if the log has lost its end.
func (r *reader) checkOffsets(ctx context.Context) error {
	leaders, err := r.locate(ctx)
	if err != nil {
		return err
	}
	starts, ends, err := r.bounds(ctx, leaders)
	if err != nil {
		return err
	}
	maps.Copy(r.at.Leaders, leaders)
	for p := range leaders {
		if r.next[p] > ends[p] {
			return fmt.Errorf("partition %d ends at offset %d, before %d: %w", p, ends[p], r.next[p], kerr.OffsetOutOfRange)
		}
		r.next[p] = max(r.next[p], starts[p])
	}
	return nil
}

// recoverFrom prepares the next fetch after one has failed. It returns an error if the read must end.
func (r *reader) recoverFrom(ctx context.Context, failure error) error {
	outOfRange := errors.Is(failure, kerr.OffsetOutOfRange)
	if !outOfRange && !transient(failure) {
		return failure
	}
	if !clock.Sleep(ctx, kafka.RetryBackoff) {
		return ctx.Err()
	}
	if outOfRange {
		return unlessTransient(r.checkOffsets(ctx))
	}
	return unlessTransient(r.followLeaders(ctx))
}

func unlessTransient(err error) error {
	if transient(err) {
		return nil
	}
	return err
}
