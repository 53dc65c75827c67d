package embedded

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// StartCleaner runs the broker's cleaner until the process stops. It keeps the data folder dir below maxSize bytes, without
// deleting what schedulers, workers or the history still have to read. withHistory says that the process runs a server, which
// must have been started.
func StartCleaner(ctx context.Context, p *process.Process, b *broker.Broker, dir string, maxSize int64, withHistory bool) {
	r := readers{kafka: p.Kafka, admin: kadm.NewClient(p.Client), names: p.Names}
	if withHistory {
		r.history = filepath.Join(ServerFolder(dir), history.FileName)
	}
	p.Group.Start(ctx, "cleaner", func(ctx context.Context) error {
		return b.RunCleaner(ctx, broker.CleanerOptions{MaxSize: maxSize, Beside: ServerFolder(dir), Positions: r.positions})
	})
}

// readers finds out for the embedded broker's cleaner how far schedulers, workers and the history have read.
type readers struct {
	kafka kafka.Options
	admin *kadm.Client
	names topic.Names
	// history is the path of the history file, or empty without a server.
	history string
}

// positions tells the cleaner which records it must leave as they are, and which it may delete early if the data folder
// is too large.
//
// The records that the next owner of a shard would read again must stay. The cleaner may delete earlier events once the
// history has read them, and the runs that workers have claimed. It may delete any output, even if the history is
// behind, so that output cannot fill the disk. Other topics, and those with another prefix, lose nothing early.
func (r *readers) positions(ctx context.Context) (broker.Positions, error) {
	p := broker.Positions{Pinned: broker.Offsets{}, Deletable: broker.Offsets{}}
	ends, err := r.admin.ListEndOffsets(ctx)
	if err != nil {
		return p, fmt.Errorf("listing the topics: %w", err)
	}
	var topics []string
	for name := range ends {
		topics = append(topics, name)
	}
	for _, names := range recovery.Installations(topics) {
		if err := r.pin(ctx, names, p.Pinned); err != nil {
			return p, fmt.Errorf("reading the schedulers' offsets: %w", err)
		}
	}
	folded := r.folded(ctx)
	p.Deletable[r.names.Events()] = folded(r.names.Events(), p.Pinned[r.names.Events()])
	for _, name := range topics {
		switch cluster, _ := r.names.Cluster(name); {
		case cluster == "":
		case name == r.names.Output(cluster):
			all := map[int32]int64{}
			for partition, end := range ends[name] {
				all[partition] = end.Offset
			}
			p.Deletable[name], p.Output = all, append(p.Output, name)
		case name == r.names.Runs(cluster):
			p.Deletable[name] = r.claimed(ctx, name, r.names.Group(cluster, string(run.QueueRuns)))
		case name == r.names.Retries(cluster):
			p.Deletable[name] = r.claimed(ctx, name, r.names.Group(cluster, string(run.QueueRetries)))
		}
	}
	return p, nil
}

// pin adds to into, for each shard of an installation, the offsets in jobs, commands and events from which its next
// owner would read. The cleaner rewrites nothing from there on. A shard without a readable record gets no offset, which
// counts as 0.
func (r *readers) pin(ctx context.Context, names topic.Names, into broker.Offsets) error {
	jobs, commands, events := map[int32]int64{}, map[int32]int64{}, map[int32]int64{}
	into[names.Jobs()], into[names.Commands()], into[names.Events()] = jobs, commands, events
	last := map[int32][]byte{}
	err := fetch.ReadAll(ctx, r.kafka, names.State(), nil, fetch.ReadCommitted, func(record *kgo.Record) error {
		if string(record.Key) == topic.ShardKey {
			last[record.Partition] = record.Value
		}
		return nil
	})
	for shard, value := range last {
		if s, err := topic.DecodeShard(value); err == nil {
			jobs[shard], commands[shard], events[shard] = s.Jobs, s.Commands, min(s.Events, s.Replay)
		}
	}
	return err
}

// folded returns a function that lowers the offsets of a topic to what the history has read, so that the cleaner does
// not delete events that the history still lacks. A history that cannot be asked counts as having read nothing. Without
// a history, the offsets stay.
func (r *readers) folded(ctx context.Context) func(string, map[int32]int64) map[int32]int64 {
	if r.history == "" {
		return func(_ string, offsets map[int32]int64) map[int32]int64 { return offsets }
	}
	read, err := history.OffsetsIn(ctx, r.history)
	return func(name string, offsets map[int32]int64) map[int32]int64 {
		if err != nil {
			return nil
		}
		lowered := map[int32]int64{}
		for partition, offset := range offsets {
			lowered[partition] = min(offset, read[name][partition])
		}
		return lowered
	}
}

// claimed returns the offsets up to which a group of workers has claimed the runs in its queue. The cleaner may delete
// the runs before them. There are none before the group's first worker.
func (r *readers) claimed(ctx context.Context, queue, group string) map[int32]int64 {
	committed, _ := r.admin.FetchOffsets(ctx, group)
	offsets := map[int32]int64{}
	for partition, at := range committed[queue] {
		if at.Err == nil {
			offsets[partition] = at.At
		}
	}
	return offsets
}
