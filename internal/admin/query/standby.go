package query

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
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// waitingSilent is how long after its last sign a scheduler no longer counts as waiting.
const waitingSilent = 15 * time.Second

// MarkedMove returns the record of the move between Kafkas for which this one is passive, or nil.
func (t *Topics) MarkedMove(ctx context.Context) (*topicadmin.MoveRecord, error) {
	record, err := t.passiveNote(ctx)
	if record != nil && record.Folder {
		return nil, err
	}
	return record, err
}

// CachedFolderMoved returns a function that reports whether this is known to be the broker of a data folder whose jobs have moved.
func (t *Topics) CachedFolderMoved() func(context.Context) bool {
	return cached(time.Minute, func(ctx context.Context) bool {
		record, _ := t.passiveNote(ctx) // the right to read it is not required
		return record != nil && record.Folder
	})
}

func (t *Topics) passiveNote(ctx context.Context) (record *topicadmin.MoveRecord, err error) {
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
func (t *Topics) CachedMoved() func(context.Context) bool {
	moved := false
	return cached(time.Second, func(ctx context.Context) bool {
		if record, err := t.MarkedMove(ctx); err == nil {
			moved = record != nil
		}
		return moved
	})
}

// Standby describes a passive Kafka. It returns nil for an active one.
func (t *Topics) Standby(ctx context.Context) (s *diagnosis.Standby, err error) {
	if passive, err := t.Admin().Passive(ctx); err != nil || !passive {
		return nil, err
	}
	s = &diagnosis.Standby{Flags: diagnosis.Flags(t.Kafka.Brokers, t.Names.Prefix)}
	if s.Move, err = t.MarkedMove(ctx); err != nil {
		return nil, err
	}
	if s.Schedulers, err = t.WaitingSchedulers(ctx); err != nil {
		return nil, err
	}
	if s.Copy, err = t.findCopy(ctx); err != nil {
		return nil, fmt.Errorf("looking for a mirror's copy: %w", err)
	}
	if s.Copy != nil && s.Move != nil && s.Copy.End.Before(s.Move.AwaySince) {
		s.Copy = nil // the jobs have run here since
	}
	return s, nil
}

// CachedStandby is to Standby what KafkaProblems is to the problems. The function returns nil after an error.
func (t *Topics) CachedStandby(log *slog.Logger) func(context.Context) *diagnosis.Standby {
	return cached(statusReuse, func(ctx context.Context) *diagnosis.Standby {
		s, err := t.Standby(ctx)
		if err != nil {
			log.Warn("cannot check whether this Kafka is a standby copy, so the status leaves that out", "error", err)
		}
		return s
	})
}

// WaitingSchedulers returns the names of the schedulers that wait for the end of the passive mark.
func (t *Topics) WaitingSchedulers(ctx context.Context) ([]string, error) {
	names := map[string]bool{}
	since := t.now().Add(-waitingSilent)
	err := t.readSince(ctx, t.Names.Members(), nil, since, func(r *kgo.Record) error {
		if name, ok := strings.CutPrefix(string(r.Key), topicadmin.WaitingKeyPrefix); ok && r.Timestamp.After(since) {
			names[name] = true
		}
		return nil
	})
	return slices.Sorted(maps.Keys(names)), unlessTopicGone(err)
}

// findCopy returns the most recent copy that a mirror has made on this Kafka, or nil. MirrorMaker usually puts the
// name of the source before the prefix. A copy under another name counts only if there is no other.
func (t *Topics) findCopy(ctx context.Context) (*diagnosis.Copy, error) {
	about, err := metadata.Describe(ctx, t.Client)
	if err != nil {
		return nil, err
	}
	listed := about.Topics
	var ours, others []*diagnosis.Copy
	for _, name := range listed.Names() {
		prefix, isState := strings.CutSuffix(name, topic.Names{}.State())
		names := topic.Names{Prefix: prefix}
		if !isState || prefix == t.Names.Prefix || !listed.Has(names.Jobs()) || !listed.Has(names.Events()) {
			continue
		}
		c, err := t.readCopy(ctx, names, listed.Has(names.Members()))
		switch {
		case err != nil && !kafka.Denied(err):
			return nil, err
		case c == nil:
		case strings.HasSuffix(prefix, t.Names.Prefix):
			ours = append(ours, c)
		default:
			others = append(others, c)
		}
	}
	if len(ours) > 0 {
		return slices.MaxFunc(ours, func(a, b *diagnosis.Copy) int { return a.End.Compare(b.End) }), nil
	}
	if len(others) == 1 {
		return others[0], nil
	}
	return nil, nil
}

// readCopy returns nil if the topics are an installation of their own.
func (t *Topics) readCopy(ctx context.Context, names topic.Names, hasMembers bool) (*diagnosis.Copy, error) {
	here, err := metadata.LookUpOrigin(ctx, t.Client, names.State())
	if err != nil {
		return nil, err
	}
	c, copied := &diagnosis.Copy{Prefix: names.Prefix}, false
	extend := func(r *kgo.Record) {
		if r.Timestamp.After(c.End) {
			c.End = r.Timestamp
		}
	}
	err = t.readTail(ctx, names.State(), func(r *kgo.Record) {
		extend(r)
		if written := metadata.OriginOf(r); written.Topic != "" {
			copied = written.Topic != here.Topic || written.Cluster != here.Cluster
		}
	})
	if err != nil || !copied {
		return nil, err
	}
	if hasMembers {
		err = t.readTail(ctx, names.Members(), func(r *kgo.Record) {
			extend(r)
			if b, err := topic.DecodeHeartbeat(r.Value); err == nil && b.Cluster != "" && !slices.Contains(c.Clusters, b.Cluster) {
				c.Clusters = append(c.Clusters, b.Cluster)
			}
		})
	}
	slices.Sort(c.Clusters)
	return c, err
}

// readTail reads the last records of each partition.
func (t *Topics) readTail(ctx context.Context, name string, each func(*kgo.Record)) error {
	const tail = 200
	from, err := fetch.EndOffsets(ctx, t.Client, name)
	if err != nil {
		return err
	}
	for p, end := range from {
		from[p] = max(end-tail, 0)
	}
	_, err = fetch.ReadFrom(ctx, t.Kafka, name, from, fetch.ReadUncommitted, func(r *kgo.Record) error {
		each(r)
		return nil
	})
	return err
}
