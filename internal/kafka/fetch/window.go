package fetch

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// Window determines where to begin in a topic: at the first record that is as
// new as Since, but at least Least and at most Most offsets before the end. The
// writers choose the times of records, so Least makes sure that a reader whose
// clock is ahead does not miss everything.
type Window struct {
	Since                  time.Time
	MinRecords, MaxRecords int64
}

// WindowOffsets returns the offset at which to begin for each partition that has a
// leader.
func WindowOffsets(ctx context.Context, cl *kgo.Client, name string, w Window) (map[int32]int64, error) {
	var since, ends map[int32]int64
	err := retry(ctx, IdleTimeout, func() error {
		at, err := metadata.Locate(ctx, cl, name)
		if err != nil {
			return err
		}
		ends, err = listOffsets(ctx, cl, name, at.Leaders, End())
		if len(ends) == 0 {
			return err
		}
		maps.DeleteFunc(at.Leaders, func(p int32, _ metadata.Leader) bool {
			_, answered := ends[p]
			return !answered
		})
		since, err = listOffsets(ctx, cl, name, at.Leaders, After(w.Since))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("finding the recent offsets of topic %s: %w", name, err)
	}
	from := make(map[int32]int64, len(ends))
	for p, end := range ends {
		from[p] = w.begin(since[p], end)
	}
	return from, nil
}

// begin returns the offset at which to begin in a partition that ends at end.
// since is the offset of the first record that is new enough, or negative if
// there is none.
func (w Window) begin(since, end int64) int64 {
	if since < 0 {
		since = end
	}
	return max(min(since, end-w.MinRecords), end-w.MaxRecords, 0)
}
