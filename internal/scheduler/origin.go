package scheduler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// lookUpOrigin returns the origin of the shards' records.
func lookUpOrigin(ctx context.Context, cl *kgo.Client, names topic.Names) (kafka.Origin, error) {
	return kafka.LookUpOrigin(ctx, cl, names.State(), names.Jobs(), names.Commands())
}

// stamp gives the records that hold offsets their origin.
func (t *term) stamp(records []*kgo.Record) {
	for _, r := range records {
		switch {
		case string(r.Key) == topic.ShardKey && r.Topic == t.origin.Topic:
			r.Headers = t.origin.Headers()
		case string(r.Key) == timer.CursorKey && r.Topic == t.timersOrigin.Topic:
			r.Headers = t.timersOrigin.Headers()
		}
	}
}

// rewindRecreated lets the shard read the topics from their start that are newer than its record.
func (t *term) rewindRecreated(written kafka.Origin) {
	names := []string{t.o.Names.Jobs(), t.o.Names.Commands()}
	for i, offset := range []*int64{&t.written.Jobs, &t.written.Commands} {
		if t.origin.Recreated(written, i) {
			t.o.Log.Warn("a topic was deleted and created again; reading it from its start", "topic", names[i], "shard", t.shard)
			*offset = 0
		}
	}
}
