package site

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// Reader calls each for all committed records of a topic. The records of a
// partition are in order.
type Reader func(name string, each func(*kgo.Record) error) error

// Read returns a Reader for the current records in Kafka.
func Read(ctx context.Context, o kafka.Options) Reader {
	return func(name string, each func(*kgo.Record) error) error {
		return fetch.ReadAll(ctx, o, name, nil, fetch.ReadCommitted, each)
	}
}

// Collect reads the evidence for the judge from the topics: definitions,
// requests, events, runs and dead letters. Nobody must write in the meantime.
//
// The times at which shards acted on definitions and requests come from their
// own records, which say how far they had read. A definition or request that no
// shard has read yet counts as read now.
func Collect(read Reader, names topic.Names, clusters []string) (check.Evidence, error) {
	c := collector{read: read}
	c.progress(names)
	e := check.Evidence{Collected: time.Now().UTC().Round(0)}
	c.jobs(names, &e)
	c.requests(names, &e)
	logs := map[int32][]run.Logged{}
	c.each(names.Events(), func(r *kgo.Record) error {
		ev, err := topic.DecodeEvent(r.Value)
		if ev.Type != run.EventSignal {
			logs[r.Partition] = append(logs[r.Partition], run.Logged{Event: ev, Offset: r.Offset})
		}
		return err
	})
	for _, p := range slices.Sorted(maps.Keys(logs)) {
		e.Events = append(e.Events, run.Taken(logs[p])...)
	}
	for _, cluster := range clusters {
		for _, queue := range []string{names.Runs(cluster), names.Retries(cluster)} {
			c.each(queue, func(r *kgo.Record) error {
				decoded, err := topic.DecodeRun(r.Value, cluster)
				decoded.Command, decoded.Env = nil, nil // not needed, and large
				e.Runs = append(e.Runs, decoded)
				return err
			})
		}
		c.each(names.DeadOf(cluster), func(r *kgo.Record) error {
			d, err := topic.DecodeDeadLetter(r.Value)
			e.Dead = append(e.Dead, d)
			return err
		})
	}
	return e, c.err
}

// collector reads one topic after the other and keeps the first error.
type collector struct {
	read Reader
	err  error
	// checkpoints contains how far the owner of each shard had read, and when.
	checkpoints map[int32][]checkpoint
}

type checkpoint struct {
	at             time.Time
	jobs, commands int64
}

func (c *collector) each(name string, each func(*kgo.Record) error) {
	if c.err != nil {
		return
	}
	if err := c.read(name, each); err != nil {
		c.err = fmt.Errorf("collecting the evidence of %s: %w", name, err)
	}
}

func (c *collector) progress(names topic.Names) {
	c.checkpoints = map[int32][]checkpoint{}
	c.each(names.State(), func(r *kgo.Record) error {
		if string(r.Key) != topic.ShardKey {
			return nil
		}
		rec, err := topic.DecodeShard(r.Value)
		c.checkpoints[r.Partition] = append(c.checkpoints[r.Partition], checkpoint{at: r.Timestamp, jobs: rec.Jobs, commands: rec.Commands})
		return err
	})
}

// readAt returns the time at which the shard had read beyond an offset.
func (c *collector) readAt(shard int32, e *check.Evidence, beyond func(checkpoint) bool) time.Time {
	i := slices.IndexFunc(c.checkpoints[shard], beyond)
	if i < 0 {
		return e.Collected
	}
	return c.checkpoints[shard][i].at
}

func (c *collector) jobs(names topic.Names, e *check.Evidence) {
	c.each(names.Jobs(), func(r *kgo.Record) error {
		d := check.Definition{Name: string(r.Key), At: r.Timestamp}
		d.Acted = c.readAt(r.Partition, e, func(p checkpoint) bool { return p.jobs > r.Offset })
		if len(r.Value) > 0 {
			decoded, err := topic.DecodeJob(r.Value)
			if err != nil {
				return err
			}
			if at := decoded.AppliedAt; !at.IsZero() && at.Before(d.At) {
				d.At = at // it applies from then on, however long Kafka took to take it
			}
			d.Job = new(job.Job)
			*d.Job = decoded.Job
		}
		e.Jobs = append(e.Jobs, d)
		return nil
	})
}

func (c *collector) requests(names topic.Names, e *check.Evidence) {
	c.each(names.Commands(), func(r *kgo.Record) error {
		decoded, err := topic.DecodeRequest(r.Value)
		e.Requests = append(e.Requests, check.Request{
			Request: decoded,
			Acted:   c.readAt(r.Partition, e, func(p checkpoint) bool { return p.commands > r.Offset }),
		})
		return err
	})
}
