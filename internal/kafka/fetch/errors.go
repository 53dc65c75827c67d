package fetch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// errRecreated ends a read whose offsets belong to an earlier topic of the same name.
var errRecreated = fmt.Errorf("it was deleted and created again: %w", kerr.UnknownTopicID)

// OffsetsInvalid reports whether a read has failed because its topic was deleted or has lost its
// end. The next read must begin at the start: a new record may have an offset that was read before.
func OffsetsInvalid(err error) bool {
	return kafka.Classify(err) == kafka.ClassTopicGone || errors.Is(err, kerr.OffsetOutOfRange)
}

// leaderError returns the error with which a leader has answered about a partition. If the leader
// does not know the topic, that only shows that it is not the leader, or not yet. Whether a topic
// exists is for package metadata to say.
func leaderError(partition int32, err error) error {
	if kafka.Classify(err) == kafka.ClassTopicGone {
		err = kerr.NotLeaderForPartition
	}
	return fmt.Errorf("partition %d: %w", partition, err)
}

// transient reports whether a retry may help.
func transient(err error) bool {
	class := kafka.Classify(err)
	if class == kafka.ClassTopicGone {
		return false
	}
	return class == kafka.ClassUnreachable || class == kafka.ClassTimeout || kerr.IsRetriable(err)
}

// retry repeats try after transient errors, for at most limit.
func retry(ctx context.Context, limit time.Duration, try func() error) error {
	since := time.Now()
	for {
		err := try()
		if err == nil || !transient(err) || time.Since(since) > limit {
			return err
		}
		if !clock.Sleep(ctx, kafka.RetryBackoff) {
			return errors.Join(ctx.Err(), err)
		}
	}
}
