package output

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

const (
	// closingWait is how long to wait for the end of the output at least. A worker that was lost never writes one.
	closingWait = 2 * time.Second
	// outputLag is how far the output of a live worker may be behind its report of the end.
	outputLag = 15 * time.Second
)

// Read calls each for the output that a run has written so far, in order. Attempt 0 means all attempts. If each returns an
// error, Read stops and returns it, wrapped. For deleted output it passes on one placeholder.
func Read(ctx context.Context, source *runs.Source, f runs.Ref, attempt int, each func(run.Output) error) error {
	ctx, release, err := source.Topics.Downloads.Take(ctx)
	if err != nil {
		return err
	}
	defer release()
	deleted, err := auditlog.ReadDeletions(ctx, source.Topics, f.Due)
	if err != nil {
		return err
	}
	if d, ok := deleted[f.ID]; ok && !d.IsParent {
		return each(d.Placeholder(f.ID, attempt))
	}
	return completeOutput(ctx, source, f, attempt, each)
}

// readOutput reads a run's chunks from its cluster's output topic into o. It first reads the partition of the run's ID, and
// the others only if that has none, because the topic may have had fewer partitions when the run wrote.
func readOutput(ctx context.Context, t *scan.Topics, f runs.Ref, o *collector) error {
	name := t.Names.Output(f.Cluster)
	all, err := t.OffsetsAt(ctx, name, nil, cmp.Or(f.Output.EnqueuedAt, f.Due).Add(-scan.BeforeDue))
	if err != nil {
		return unlessRetired(err)
	}
	take := t.Counted(name, func(r *kgo.Record) error {
		err := o.take(r)
		if err == nil && o.endsWith(r, f.Output) {
			return scan.ErrDone
		}
		return err
	})
	home := topic.Partition(string(f.ID), int32(max(len(all), 1)))
	for _, first := range []bool{true, false} {
		from := map[int32]int64{}
		for partition, at := range all {
			if (partition == home) == first {
				from[partition] = at
			}
		}
		_, err := fetch.ReadFrom(ctx, t.Kafka, name, from, fetch.ReadCommitted, take)
		if err != nil && !errors.Is(err, scan.ErrDone) {
			return fmt.Errorf("reading the output: %w", err)
		}
		if o.chunks > 0 {
			return nil
		}
	}
	return nil
}

// followOutput passes a run's chunks to o as they arrive in its cluster's output topic, until ctx ends.
func followOutput(ctx context.Context, t *scan.Topics, f runs.Ref, o *collector) error {
	name := t.Names.Output(f.Cluster)
	from, err := t.OffsetsAt(ctx, name, nil, f.Due.Add(-scan.BeforeDue))
	if err != nil {
		return unlessRetired(err)
	}
	return fetch.Follow(ctx, t.Kafka, name, from, fetch.ReadCommitted, o.take)
}

// unlessRetired returns nil if err says that an output topic does not exist. The runs of a retired
// cluster are still listed after its topics were deleted, and their output is then as good as expired.
func unlessRetired(err error) error {
	if metadata.Missing(err) {
		return nil
	}
	return err
}

// collector selects the output of a run from an output topic.
type collector struct {
	id      run.ID
	attempt int // only this attempt; 0 for all
	each    func(run.Output) error
	chunks  int
	ends    int             // the chunks that are the last of their attempt
	next    map[int32]int64 // by partition, the offset behind the last chunk

	mu     sync.Mutex
	closed int           // the latest attempt whose output is complete
	change chan struct{} // closed when closed changes; nil if nobody waits
}

// newCollector returns a collector that calls each for the chunks of one run. Attempt 0 means all its attempts.
func newCollector(id run.ID, attempt int, each func(run.Output) error) *collector {
	return &collector{id: id, attempt: attempt, each: each, next: map[int32]int64{}}
}

// take passes on the chunk in a record of the output topic if it belongs to the wanted run and attempt. It
// skips records that it has seen, so the same part of the topic can be read twice.
func (o *collector) take(r *kgo.Record) error {
	// Another run in the partition may have printed 64 MiB, which would take seconds to decode.
	if len(r.Key) > 0 && string(r.Key) != string(o.id) {
		return nil
	}
	chunk, err := topic.DecodeOutput(r.Value)
	wanted := err == nil && chunk.Run == o.id && (o.attempt == 0 || chunk.Attempt == o.attempt)
	if !wanted || r.Offset < o.next[r.Partition] {
		return nil
	}
	o.chunks++
	o.next[r.Partition] = r.Offset + 1
	if err := o.each(chunk); err != nil {
		return err
	}
	if chunk.Last {
		o.ends++
		o.close(chunk.Attempt)
	}
	return nil
}

// endsWith reports whether r is past the end of the run's output, so that a read can stop without
// going to the end of the topic. That is only known for a run that has ended.
func (o *collector) endsWith(r *kgo.Record, span runs.OutputSpan) bool {
	switch {
	case span.EndedAt.IsZero():
		return false
	case span.Attempts == 0: // a worker of another make may write output without counting it
		return o.chunks == 0 && r.Timestamp.After(span.EndedAt.Add(scan.BeforeDue))
	case o.attempt != 0:
		return o.ends > 0
	}
	return o.ends >= span.Attempts
}

// close notes that the last chunk of an attempt has arrived, and wakes await.
func (o *collector) close(attempt int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = max(o.closed, attempt)
	if o.change != nil {
		close(o.change)
		o.change = nil
	}
}

// await waits until the last chunk of an attempt has arrived, at most for patience. If the goroutine
// that reads the output ends earlier, it returns that one's error from ended.
func (o *collector) await(attempt int, ended <-chan error, patience time.Duration) error {
	limit := time.NewTimer(patience)
	defer limit.Stop()
	for {
		o.mu.Lock()
		if o.closed >= attempt {
			o.mu.Unlock()
			return nil
		}
		change := make(chan struct{})
		o.change = change
		o.mu.Unlock()
		select {
		case <-change:
		case err := <-ended:
			return err
		case <-limit.C:
			return nil
		}
	}
}
