package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/member"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/topic"
)

const (
	// lead is the lead of `belfry up`. A longer lead would hide slow steps.
	lead = 5 * time.Second
	// burstGoal is the time after the due time by which all runs of a burst
	// must be enqueued.
	burstGoal = 5 * time.Second
	// burstRatio is the required speed of schedulers, compared with plain
	// transactions.
	burstRatio = 0.8
	// burstWarm is the number of rounds that warm up Kafka and do not count.
	burstWarm = 2
	// burstWait is the time after which missing runs of a burst count as lost.
	burstWait = 3 * time.Minute
)

// errTooLate is usual while a cold Kafka warms up on a slow machine.
var errTooLate = errors.New("invalid: the jobs were not in force in time")

// burst lets one scheduler enqueue many jobs that are due in the same second.
// Then it writes the same records with plain transactions, for comparison.
func burst(ctx context.Context, o options) error { return bursts(ctx, o, o.kafka.siteApart, 0) }

// burstShared is like burst, but Kafka and the scheduler share all cores.
func burstShared(ctx context.Context, o options) error {
	return bursts(ctx, o, o.kafka.siteShared, o.warm(burstWarm))
}

func bursts(ctx context.Context, o options, where func(context.Context) (*site, error), warm int) error {
	to, err := where(ctx)
	if err != nil {
		return err
	}
	defer to.close()
	fmt.Printf("%-7s %14s %14s %8s %14s %8s %14s %8s %6s %7s\n", "round", "Belfry", "plain", "ratio", "as large", "ratio", "after due", "of goal", "lost", "goals")
	for round := 1 - warm; round <= o.rounds; round++ {
		b, plain, err := burstRound(ctx, o, to)
		if errors.Is(err, errTooLate) && round < 1 {
			fmt.Printf("%-7s %v\n", roundName(round), err)
			continue
		}
		if err != nil {
			return err
		}
		belfry := float64(o.burst) / b.took.Seconds()
		fmt.Printf("%-7s %12.0f/s %12.0f/s %8.2f %12.0f/s %8.2f %14s %8.2f %6d %7s\n", roundName(round), belfry,
			plain.usual, belfry/plain.usual, plain.large, belfry/plain.large,
			b.last.Round(time.Millisecond), (b.last+lead).Seconds()/(burstGoal+lead).Seconds(), b.lost,
			counting(round, belfry/plain.usual >= burstRatio && b.last <= burstGoal && b.lost == 0))
	}
	return nil
}

// burstRound has topics and a scheduler of its own. Nobody claims the runs, so a scheduler that
// lived on would hand them out again while something else is measured.
func burstRound(ctx context.Context, o options, to *site) (b bursting, plain rates, err error) {
	s, err := o.kafka.site(ctx)
	if err != nil {
		return b, plain, err
	}
	defer s.close()
	w := &watch{changed: make(chan struct{}, 1)}
	living, stop := context.WithCancel(ctx)
	defer stop()
	go s.pretend(living)
	ended, ready := make(chan error, 1), make(chan struct{})
	go func() {
		ended <- scheduler.Run(living, scheduler.Options{
			Name: "scheduler-1", Kafka: s.kafka, Names: s.names, Shards: shards, Lead: lead,
			OnEvent: w.event, Ready: sync.OnceFunc(func() { close(ready) }),
		})
	}()
	select {
	case <-ready:
	case err := <-ended:
		return b, plain, cmp.Or(err, ctx.Err())
	}
	b, err = s.burst(ctx, w, o.burst)
	stop()
	if err := errors.Join(err, <-ended); err != nil {
		return b, plain, err
	}
	plain, err = s.replay(ctx, to, b.runs)
	return b, plain, err
}

// pretend sends the heartbeats of a worker with room for every burst, because a
// scheduler holds runs back if there is no worker. The worker claims nothing,
// so only the scheduler is measured.
func (s *site) pretend(ctx context.Context) {
	everywhere := make([]int32, topic.DefaultQueuePartitions)
	for p := range everywhere {
		everywhere[p] = int32(p)
	}
	beat := member.Beat{
		ID: "pretended", Role: member.RoleWorker, Incarnation: 1, Cluster: "cluster-a",
		Runs: member.Slots{Total: math.MaxInt16, Free: math.MaxInt16, Partitions: everywhere},
	}
	tick := time.NewTicker(member.WorkerEvery)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		beat.Seq++
		beat.At = time.Now().UTC()
		value, err := topic.EncodeBeat(beat)
		if err != nil {
			panic(err) // cannot happen: all fields can be encoded
		}
		s.plain.Produce(ctx, &kgo.Record{Topic: s.names.Members(), Key: []byte(beat.ID), Value: value}, nil)
	}
}

// watch counts the runs of one due time that a scheduler has committed.
type watch struct {
	due      atomic.Int64 // in seconds since 1970
	enqueued atomic.Int64
	last     atomic.Int64 // time of the latest commit, in nanoseconds since 1970
	changed  chan struct{}
}

func (w *watch) event(ev run.Event) {
	if ev.Type != run.EventEnqueued || ev.Due.Unix() != w.due.Load() {
		return
	}
	w.enqueued.Add(1)
	w.last.Store(time.Now().UnixNano())
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// bursting is the result of a burst. took is the time from the first decision
// to the last commit, and last the time from the due time to the last commit.
type bursting struct {
	took, last time.Duration
	lost       int
	runs       map[run.ID]bool
}

func (s *site) burst(ctx context.Context, w *watch, n int) (bursting, error) {
	var b bursting
	// This leaves enough time to read all definitions.
	due := time.Now().Add(15*time.Second + time.Duration(n)*time.Second/7000).Truncate(time.Second)
	w.due.Store(due.Unix())
	w.enqueued.Store(0)
	err := s.apply(ctx, n, func(i int) job.Job {
		j := definition(i)
		j.Schedule = "@at " + due.UTC().Format(time.RFC3339)
		return j
	})
	if err != nil {
		return b, err
	}
	if time.Until(due) < lead {
		return b, errTooLate
	}
	limit := time.NewTimer(time.Until(due.Add(burstWait)))
	defer limit.Stop()
	for w.enqueued.Load() < int64(n) {
		select {
		case <-ctx.Done():
			return b, ctx.Err()
		case <-w.changed:
			continue
		case <-limit.C:
		}
		break
	}
	b.last = time.Unix(0, w.last.Load()).Sub(due)
	first := time.Now()
	b.runs = make(map[run.ID]bool, n)
	err = kafka.ReadAll(ctx, s.kafka, s.names.Runs("cluster-a"), nil, kafka.ReadCommitted, func(r *kgo.Record) error {
		decoded, err := topic.DecodeRun(r.Value, "cluster-a")
		if err != nil || !decoded.Due.Equal(due) {
			return err
		}
		if b.runs[decoded.ID] {
			return fmt.Errorf("invalid: run %s was handed out again, since it lay on its queue for too long", decoded.ID)
		}
		b.runs[decoded.ID] = true
		if decoded.StagedAt.Before(first) {
			first = decoded.StagedAt
		}
		return nil
	})
	b.lost = n - len(b.runs)
	b.took = due.Add(b.last).Sub(first)
	return b, err
}

// The numbers of records in plain transactions. The goal was set for usualBatch, which was then
// the size of a shard's transactions. They now have up to largeBatch.
const usualBatch, largeBatch = 3000, 9000

// rates contains the runs per second of plain transactions of both sizes.
type rates struct{ usual, large float64 }

// replay writes the records of the runs again into other topics, once for each size.
func (s *site) replay(ctx context.Context, to *site, runs map[run.ID]bool) (r rates, err error) {
	if r.usual, err = s.replayIn(ctx, to, runs, usualBatch); err == nil {
		r.large, err = s.replayIn(ctx, to, runs, largeBatch)
	}
	return r, err
}

// replayIn uses one client for each shard. It returns the number of runs per second.
func (s *site) replayIn(ctx context.Context, to *site, runs map[run.ID]bool, batch int) (float64, error) {
	records, err := s.records(ctx, to.names, runs)
	if err != nil {
		return 0, err
	}
	clients := make([]*kgo.Client, shards)
	for p := range clients {
		cl, err := s.kafka.Transactional(fmt.Sprintf("%splain.%d", to.names.Prefix, p))
		if err != nil {
			return 0, err
		}
		defer cl.Close()
		if _, _, err := cl.ProducerID(ctx); err != nil {
			return 0, err
		}
		clients[p] = cl
	}
	var group sync.WaitGroup
	errs := make([]error, shards)
	began := time.Now()
	for p, cl := range clients {
		group.Go(func() { errs[p] = transactions(ctx, cl, records[p], batch) })
	}
	group.Wait()
	return float64(len(runs)) / time.Since(began).Seconds(), errors.Join(errs...)
}

func transactions(ctx context.Context, cl *kgo.Client, records []*kgo.Record, batch int) error {
	for len(records) > 0 {
		n := min(len(records), batch)
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		if err := cl.ProduceSync(ctx, records[:n]...).FirstErr(); err != nil {
			return err
		}
		if err := cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return err
		}
		records = records[n:]
	}
	return nil
}

// records returns the records that enqueued the runs, by shard and in the order
// of the runs: the run, its event and the state of its job.
func (s *site) records(ctx context.Context, to topic.Names, runs map[run.ID]bool) ([shards][]*kgo.Record, error) {
	var all [shards][]*kgo.Record
	type place struct {
		from, to string
		shard    func(*kgo.Record) (int32, bool)
	}
	byPartition := func(r *kgo.Record, id run.ID) (int32, bool) { return r.Partition, runs[id] }
	places := []place{
		{s.names.Runs("cluster-a"), to.Runs("cluster-a"), func(r *kgo.Record) (int32, bool) {
			decoded, err := topic.DecodeRun(r.Value, "cluster-a")
			return decoded.Shard, err == nil && runs[decoded.ID]
		}},
		{s.names.Events(), to.Events(), func(r *kgo.Record) (int32, bool) {
			ev, err := topic.DecodeEvent(r.Value)
			if err != nil || ev.Type != run.EventEnqueued {
				return 0, false
			}
			return byPartition(r, ev.Run)
		}},
		{s.names.State(), to.State(), func(r *kgo.Record) (int32, bool) {
			st, err := topic.DecodeState(r.Value)
			if err != nil || !topic.IsJobKey(string(r.Key)) || len(st.Active) == 0 {
				return 0, false
			}
			return byPartition(r, st.Active[len(st.Active)-1].ID)
		}},
	}
	var columns [shards][][]*kgo.Record
	for _, pl := range places {
		var column [shards][]*kgo.Record
		err := kafka.ReadAll(ctx, s.kafka, pl.from, nil, kafka.ReadCommitted, func(r *kgo.Record) error {
			if p, ours := pl.shard(r); ours {
				column[p] = append(column[p], &kgo.Record{
					Topic: pl.to, Partition: r.Partition, Key: r.Key, Value: append([]byte(nil), r.Value...),
				})
			}
			return nil
		})
		if err != nil {
			return all, err
		}
		for p := range column {
			columns[p] = append(columns[p], column[p])
		}
	}
	for p := range columns {
		for i := range columns[p][0] {
			for _, column := range columns[p] {
				if i < len(column) {
					all[p] = append(all[p], column[i])
				}
			}
		}
	}
	return all, nil
}
