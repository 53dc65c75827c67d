package topics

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

// MarkedMove returns the record of the move that has taken the jobs from this Kafka to another, or is doing
// so. It returns nil if this Kafka is active, or is the broker of a data folder.
func MarkedMove(ctx context.Context, t *scan.Topics) (*topicadmin.MoveRecord, error) {
	record, err := passiveNote(ctx, t)
	if record != nil && record.Folder {
		return nil, err
	}
	return record, err
}

// CachedFolderMoved returns a function that reports whether this is the embedded broker of a data folder whose jobs
// have moved to a Kafka. Changes here would have no effect. It asks at most once a minute.
func CachedFolderMoved(t *scan.Topics) func(context.Context) bool {
	return scan.Cached(time.Minute, func(ctx context.Context) bool {
		record, _ := passiveNote(ctx, t) // the right to read it is not required
		return record != nil && record.Folder
	})
}

// passiveNote returns the record that says why this Kafka is marked passive, such as where its jobs have
// moved. It returns nil if the Kafka is active, or was marked without a record.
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

// CachedMoved returns a function that reports whether the jobs have moved from this Kafka to another, so
// that changes must be refused. Its answer may be a second old; a move takes along what comes in the seconds
// after its mark. While Kafka does not answer, the last answer stays.
func CachedMoved(t *scan.Topics) func(context.Context) bool {
	moved := false
	return scan.Cached(time.Second, func(ctx context.Context) bool {
		if record, err := MarkedMove(ctx, t); err == nil {
			moved = record != nil
		}
		return moved
	})
}

// ReadStandby describes a Kafka that is marked passive: the move that has left it, the copy that a mirror keeps
// on it, and the schedulers that wait there. It returns nil for an active one.
func ReadStandby(ctx context.Context, t *scan.Topics) (s *diagnosis.Standby, err error) {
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

// CachedStandby returns a function with which a server gets the result of ReadStandby for each status, without asking Kafka
// more than once in five seconds. After an error, which it logs, that returns nil.
func CachedStandby(t *scan.Topics, log *slog.Logger) func(context.Context) *diagnosis.Standby {
	return scan.Cached(scan.StatusReuse, func(ctx context.Context) *diagnosis.Standby {
		s, err := ReadStandby(ctx, t)
		if err != nil {
			log.Warn("cannot check whether this Kafka is a standby copy, so the status leaves that out", "error", err)
		}
		return s
	})
}

// WaitingSchedulers returns the sorted names of the schedulers that run against this passive Kafka, and wait
// until it becomes active. They send no heartbeats, but write a sign of life of their own.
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
