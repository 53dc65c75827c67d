package scheduler

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/shard"
	"github.com/belfry-cron/belfry/internal/topic"
)

// errRewritten follows an unclean election, a power cut, or the creation of a topic anew.
var errRewritten = errors.New("the log does not hold what the standby has read")

// reading is what a scheduler has read of a shard before it decides. A standby begins it, and
// a take-over completes it. It stays valid if a read ends with any error but errRewritten.
type reading struct {
	core *shard.Shard
	// written is the shard's record in the log.
	written topic.ShardRecord
	// lastState and lastJob are the last records that the core has got.
	lastState, lastJob bookmark
	// ours means that the last barrier is of this scheduler, known that the shard's record
	// was read, and anyState that the state of a job was.
	ours, known, anyState bool
	// farthest is the highest offset in events that a state has read.
	farthest int64
	// garbled contains the keys whose last record cannot be read. failures counts all such
	// records.
	garbled  map[string]shard.Unreadable
	failures int
}

func (s *scheduler) newReading(p int32) *reading {
	cfg := shard.Config{Shard: p, By: s.o.Name, Lead: offBeat(s.o.Lead), Stride: shard.StrideFor(s.o.Lead)}
	return &reading{core: shard.New(cfg, nil), garbled: map[string]shard.Unreadable{}}
}

// offBeat adds half a second to a lead of whole seconds. Otherwise runs would be staged and
// claimed at the very instants at which others start and need Kafka and the processors.
func offBeat(lead time.Duration) time.Duration {
	if lead == 0 || lead%time.Second != 0 {
		return lead
	}
	return lead + time.Second/2
}

// bookmark recognises a record. It is zero before the first.
type bookmark struct {
	next  int64 // the offset after the record
	stamp int64 // in milliseconds since 1970
}

func bookmarkOf(r *kgo.Record) bookmark { return bookmark{r.Offset + 1, r.Timestamp.UnixMilli()} }

// readAfter reads the committed records of a partition that follow a bookmark, and returns where
// to continue. It returns errRewritten if the marked record is not there any more.
func readAfter(ctx context.Context, read readFunc, name string, mark bookmark, each func(*kgo.Record) error) (int64, error) {
	if mark == (bookmark{}) {
		return read(ctx, name, kafka.FromStart, kafka.ReadCommitted, each)
	}
	found := false
	next, err := read(ctx, name, mark.next-1, kafka.ReadCommitted, func(r *kgo.Record) error {
		if found {
			return each(r)
		}
		if found = bookmarkOf(r) == mark; !found {
			return errRewritten
		}
		return nil
	})
	if err == nil && !found {
		err = errRewritten
	}
	return next, err
}

// readFunc reads a shard's partition of a topic from an offset to its end, and returns where to
// continue.
type readFunc func(ctx context.Context, name string, from int64, isolation kafka.Isolation, each func(*kgo.Record) error) (int64, error)
