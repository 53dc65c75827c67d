package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// The runs of goalBurst jobs must be enqueued at most burstLate after their due time.
	goalBurst = 100_000
	burstLate = 5 * time.Second
	// burstLimit is the time after which missing runs count as lost.
	burstLimit = 3 * time.Minute
)

// bursts lets one scheduler enqueue many jobs that are due in the same second. It uses the lead
// of `belfry up`, because the default lead of a scheduler would hide slow steps.
func (b *bench) bursts(ctx context.Context) error {
	late := metric{name: "s after due"}
	if b.burst == goalBurst {
		late.limit = burstLate.Seconds()
	}
	_, err := b.compare([]metric{late}, func(bin string) ([]float64, error) {
		last, err := b.burstRound(ctx, bin)
		return []float64{last.Seconds()}, err
	})
	return err
}

// burstRound returns how long after its due time the last run could be read from its queue. It
// fails if a run is missing or is enqueued twice.
func (b *bench) burstRound(ctx context.Context, bin string) (time.Duration, error) {
	in, err := b.onKafka(ctx)
	if err != nil {
		return 0, err
	}
	defer in.close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go in.fakeWorker(ctx)
	if _, err := in.startScheduler(ctx, bin, "--lead", lead.String()); err != nil {
		return 0, err
	}
	// This leaves enough time to read all definitions.
	due := time.Now().Add(15*time.Second + time.Duration(b.burst)*time.Second/7000).Truncate(time.Second)
	err = in.apply(ctx, b.burst, func(i int) job.Job {
		j := nightly(i)
		j.Schedule = "@at " + due.UTC().Format(time.RFC3339)
		return j
	})
	if err != nil {
		return 0, err
	}
	if time.Until(due) < lead {
		return 0, errors.New("the jobs were not written in time; measure on an idle machine")
	}
	reading, cancel := context.WithDeadline(ctx, due.Add(burstLimit))
	defer cancel()
	var last time.Duration
	seen := make(map[run.ID]bool, b.burst)
	err = fetch.Follow(reading, in.kafka, in.names.Runs("cluster-a"), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		id := run.ID(r.Key)
		if seen[id] {
			return fmt.Errorf("run %s was enqueued again before the last of the burst; nobody claims it", id)
		}
		if seen[id] = true; len(seen) == b.burst {
			last = time.Since(due)
			cancel()
		}
		return nil
	})
	if len(seen) < b.burst {
		return 0, fmt.Errorf("only %d of %d runs were enqueued: %w", len(seen), b.burst, err)
	}
	return last, nil
}

// fakeWorker sends the heartbeats of a worker with room for every burst, because a
// scheduler holds runs back if there is no worker. The worker claims nothing,
// so only the scheduler is measured.
func (in *installation) fakeWorker(ctx context.Context) {
	everywhere := make([]int32, topic.DefaultQueuePartitions)
	for p := range everywhere {
		everywhere[p] = int32(p)
	}
	heartbeat := member.Heartbeat{
		ID: "fake", Role: member.RoleWorker, Incarnation: 1, Cluster: "cluster-a",
		Runs: member.Slots{Total: math.MaxInt16, Free: math.MaxInt16, Partitions: everywhere},
	}
	tick := time.NewTicker(member.WorkerEvery)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		heartbeat.Seq++
		heartbeat.At = time.Now().UTC()
		value, err := topic.EncodeHeartbeat(heartbeat)
		if err != nil {
			panic(err) // cannot happen: all fields can be encoded
		}
		in.client.Produce(ctx, &kgo.Record{Topic: in.names.Members(), Key: []byte(heartbeat.ID), Value: value}, nil)
	}
}
