package scheduler

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// LookUpOrigin returns the origin of the shards' records.
func LookUpOrigin(ctx context.Context, cl *kgo.Client, names topic.Names) (metadata.Origin, error) {
	return metadata.LookUpOrigin(ctx, cl, names.State(), names.Jobs(), names.Commands())
}

// stamp gives the records that hold offsets their origin.
func (t *term) stamp(records []*kgo.Record) {
	for _, r := range records {
		switch {
		case string(r.Key) == topic.ShardKey && r.Topic == t.origin.Topic:
			r.Headers = slices.Concat(t.origin.Headers(), t.lostJobs.headers(), t.unsentHeaders())
		case string(r.Key) == timer.CursorKey && r.Topic == t.timersOrigin.Topic:
			r.Headers = t.timersOrigin.Headers()
		}
	}
}

// rewindRecreated lets the shard read the topics from their start that are newer than its record.
func (t *term) rewindRecreated(written metadata.Origin) {
	names := []string{t.o.Names.Jobs(), t.o.Names.Commands()}
	for i, offset := range []*int64{&t.written.Jobs, &t.written.Commands} {
		if t.origin.Recreated(written, i) {
			t.o.Log.Warn("a topic was deleted and created again, so its earlier records are lost. Reading it from its start. If this was not intended, run belfry doctor", "topic", names[i], "shard", t.shard)
			*offset = 0
		}
	}
}

// ErrCopy means that the topics are a copy of those of another installation.
var ErrCopy = errors.New("these topics are a copy, such as MirrorMaker's, and using them directly would repeat runs. " +
	`Run "belfry recover" to create an installation from the copy (docs/operating/recovery.md)`)

// isCopy reports whether a shard's record was written somewhere else than here. Releases up to 0.4 name
// no origin, but their owners write in transactions, which a mirror does not keep. Nor does a restore of up.
func isCopy(r *kgo.Record, here metadata.Origin) bool {
	if written := metadata.OriginOf(r); written.Topic != "" {
		return written.Topic != here.Topic || written.Cluster != here.Cluster
	}
	record, err := topic.DecodeShard(r.Value)
	return err == nil && record.Incarnation != 0 && !r.Attrs.IsTransactional() && !here.Embedded()
}

// CheckOriginal returns ErrCopy if the latest record of a shard shows that the topics are a copy. cl must
// not fetch otherwise.
func CheckOriginal(ctx context.Context, cl *kgo.Client, names topic.Names) error {
	const tail = 200 // offsets; most transactions of a shard end with its record
	here, err := LookUpOrigin(ctx, cl, names)
	if err != nil {
		return err
	}
	// A partition without a leader is left out. Its shard checks its own record when it loads.
	from, err := fetch.AwaitOffsets(ctx, cl, names.State(), fetch.End())
	if len(from) == 0 {
		return err
	}
	for p, end := range from {
		from[p] = max(end-tail, 0)
	}
	latest := map[int32]*kgo.Record{}
	_, err = fetch.ReadWith(ctx, cl, nil, names.State(), from, fetch.ReadUncommitted, func(r *kgo.Record) error {
		if string(r.Key) == topic.ShardKey {
			latest[r.Partition] = r
		}
		return nil
	})
	for _, r := range latest {
		if isCopy(r, here) {
			return ErrCopy
		}
	}
	return err
}
