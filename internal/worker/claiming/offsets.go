package claiming

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// lookBack is how far back a partition is read whose committed offset is lost.
	// Shards have moved older runs that were never claimed.
	lookBack = time.Hour
	// offsetsWait bounds the time to look up the group's offsets.
	offsetsWait = 5 * time.Second
)

// startOffsets holds, for each partition of a queue, the offset to start from if the group
// has committed none (at), and a committed offset that is out of range (wrong).
type startOffsets struct {
	topic string
	at    map[int32]int64
	wrong map[int32]int64
}

// options returns the options for the client of a new session. They make it start at the offsets in b wherever
// the group has no committed offset, or one that is out of range. The client never resets an offset by itself.
func (b startOffsets) options() []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		// A stale leader calls a valid offset out of range. A reset would then repeat runs that
		// other workers have claimed, so the session ends, and loadOffsets checks the offset.
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			for p, o := range offsets[b.topic] {
				// A partition that is newer than b is read from its start.
				at, known := b.at[p]
				committed := o.EpochOffset().Offset
				wrong, isWrong := b.wrong[p]
				if known && (committed < 0 || isWrong && committed == wrong) {
					offsets[b.topic][p] = kgo.NewOffset().At(at)
				}
			}
			return offsets, nil
		}),
	}
}

// loadOffsets compares the group's committed offsets with the partitions' first and last offsets, before each
// session joins the group. It returns where to start in partitions whose committed offset is missing or out of
// range: lookBack before now. It also records in c.claimed which records may have been claimed before, so that
// those runs start only after their shard has confirmed them. Runs that are written from now on are always
// read.
func (c *claimer) loadOffsets(ctx context.Context) (startOffsets, error) {
	begin := startOffsets{topic: c.topic, at: map[int32]int64{}, wrong: map[int32]int64{}}
	ctx, cancel := context.WithTimeout(ctx, offsetsWait)
	defer cancel()
	// Committed offsets come first: other workers go on claiming, and so the ends
	// that are looked up later cannot be below them.
	committed, err := kadm.NewClient(c.cfg.Client).FetchOffsets(ctx, c.group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return begin, fmt.Errorf("asking what group %s has committed: %w", c.group, err)
	}
	// Partitions without a leader are left out, so that runs are claimed from the others.
	starts, err := fetch.Offsets(ctx, c.cfg.Client, c.topic, fetch.Start())
	if len(starts) == 0 {
		return begin, err
	}
	ends, err := fetch.EndOffsets(ctx, c.cfg.Client, c.topic)
	if len(ends) == 0 {
		return begin, err
	}
	recent, err := fetch.Offsets(ctx, c.cfg.Client, c.topic, fetch.After(time.Now().Add(-lookBack)))
	if len(recent) == 0 {
		return begin, err
	}
	c.claimed = claim.ClaimedOffsets{}
	var lost []int32
	skipped, doubted := int64(0), int64(0)
	for p, end := range ends {
		start, hasStart := starts[p]
		firstRecent, hasRecent := recent[p]
		if !hasStart || !hasRecent {
			continue
		}
		at := claim.None
		if o, ok := committed.Lookup(c.topic, p); ok && o.At >= 0 {
			at = o.At
		}
		begin.at[p] = end
		if firstRecent >= 0 {
			begin.at[p] = min(firstRecent, end)
		}
		outOfRange := at < start || at > end
		if at != claim.None && outOfRange {
			begin.wrong[p] = at
		}
		if c.claimed.Load(p, at, start, end) {
			lost = append(lost, p)
			skipped, doubted = skipped+begin.at[p]-start, doubted+end-begin.at[p]
		}
	}
	if len(lost) > 0 {
		c.cfg.Log.Warn("the consumer group's offsets or their records were deleted. "+
			"Runs from the last hour start once a scheduler confirms them, and older runs are queued again",
			"group", c.group, "partitions", lost, "asked_offsets", doubted, "left_offsets", skipped)
	}
	return begin, nil
}
