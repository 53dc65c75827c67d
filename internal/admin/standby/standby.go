package standby

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// waitingSilent is how long after its last sign a scheduler no longer counts as waiting.
const waitingSilent = 15 * time.Second

// MarkedMove returns the record of the move between Kafkas for which this one is passive, or nil.
func MarkedMove(ctx context.Context, t *scan.Topics) (*topicadmin.MoveRecord, error) {
	record, err := passiveNote(ctx, t)
	if record != nil && record.Folder {
		return nil, err
	}
	return record, err
}

// CachedFolderMoved returns a function that reports whether this is known to be the broker of a data folder whose jobs have moved.
func CachedFolderMoved(t *scan.Topics) func(context.Context) bool {
	return scan.Cached(time.Minute, func(ctx context.Context) bool {
		record, _ := passiveNote(ctx, t) // the right to read it is not required
		return record != nil && record.Folder
	})
}

func passiveNote(ctx context.Context, t *scan.Topics) (record *topicadmin.MoveRecord, err error) {
	if passive, err := t.Admin().Passive(ctx); err != nil || !passive {
		return nil, err
	}
	err = fetch.ReadAll(ctx, t.Kafka, t.Names.Passive(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		record = &topicadmin.MoveRecord{}
		return topic.Unmarshal(r.Value, record)
	})
	return record, err
}

// CachedMoved returns a function that reports whether there is a MarkedMove. Its answer may be a second old; a move takes
// along what comes in the seconds after its mark. While Kafka does not answer, the last answer stays.
func CachedMoved(t *scan.Topics) func(context.Context) bool {
	moved := false
	return scan.Cached(time.Second, func(ctx context.Context) bool {
		if record, err := MarkedMove(ctx, t); err == nil {
			moved = record != nil
		}
		return moved
	})
}

// Read describes a passive Kafka. It returns nil for an active one.
func Read(ctx context.Context, t *scan.Topics) (s *diagnosis.Standby, err error) {
	if passive, err := t.Admin().Passive(ctx); err != nil || !passive {
		return nil, err
	}
	s = &diagnosis.Standby{Flags: diagnosis.Flags(t.Kafka.Brokers, t.Names.Prefix)}
	if s.Move, err = MarkedMove(ctx, t); err != nil {
		return nil, err
	}
	if s.Schedulers, err = WaitingSchedulers(ctx, t); err != nil {
		return nil, err
	}
	if s.Copy, err = findCopy(ctx, t); err != nil {
		return nil, fmt.Errorf("looking for a mirror's copy: %w", err)
	}
	if s.Copy != nil && s.Move != nil && s.Copy.End.Before(s.Move.AwaySince) {
		s.Copy = nil // the jobs have run here since
	}
	return s, nil
}

// Cached is to Standby what KafkaProblems is to the problems. The function returns nil after an error.
func Cached(t *scan.Topics, log *slog.Logger) func(context.Context) *diagnosis.Standby {
	return scan.Cached(scan.StatusReuse, func(ctx context.Context) *diagnosis.Standby {
		s, err := Read(ctx, t)
		if err != nil {
			log.Warn("cannot check whether this Kafka is a standby copy, so the status leaves that out", "error", err)
		}
		return s
	})
}

// WaitingSchedulers returns the names of the schedulers that wait for the end of the passive mark.
func WaitingSchedulers(ctx context.Context, t *scan.Topics) ([]string, error) {
	names := map[string]bool{}
	since := t.CurrentTime().Add(-waitingSilent)
	err := t.ReadSince(ctx, t.Names.Members(), nil, since, func(r *kgo.Record) error {
		if name, ok := strings.CutPrefix(string(r.Key), topicadmin.WaitingKeyPrefix); ok && r.Timestamp.After(since) {
			names[name] = true
		}
		return nil
	})
	return slices.Sorted(maps.Keys(names)), scan.UnlessTopicGone(err)
}
