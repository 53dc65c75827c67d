package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const shardPairs = 8

// shardCost measures what the same jobs cost with many shards and with one. Bare clients then write the
// scheduler's records again at the same pace: first with a producer for each shard, and then with
// one for all. The difference is what one transaction for all shards would gain.
func (b *bench) shardCost(ctx context.Context) error {
	metrics := []metric{{name: "edge p50 ms"}, {name: "txn/s"}, {name: "brokers' CPU %"}}
	for _, bare := range []string{"each", "all"} {
		metrics = append(metrics, metric{name: bare + ": p50 ms"}, metric{name: bare + ": txn/s"}, metric{name: bare + ": CPU %"})
	}
	// New brokers compile their code for two minutes, which would count against the first number of shards.
	if _, err := b.shardsRound(ctx, b.current, shards); err != nil {
		return fmt.Errorf("warming up: %w", err)
	}
	for _, n := range []int32{1, shards} {
		b.printf("shards: %d\n", n)
		if _, err := b.compare(metrics, func(bin string) ([]float64, error) { return b.shardsRound(ctx, bin, n) }); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) shardsRound(ctx context.Context, bin string, n int32) ([]float64, error) {
	const transactions = "belfry_scheduler_transaction_seconds_count"
	in, err := b.onKafkaWithShards(ctx, n)
	if err != nil {
		return nil, err
	}
	defer in.close()
	if err := in.startMembers(ctx, bin); err != nil {
		return nil, err
	}
	gaps, err := b.needsRound(ctx, in, shardPairs)
	if err != nil {
		return nil, err
	}

	from, span := time.Now(), b.span(needsSpan)
	before, errBefore := scrape(ctx, in.schedulerMetrics, transactions)
	cpu, errWait := b.kafka.percentDuring(func() error { return site.Wait(ctx, span) })
	after, errAfter := scrape(ctx, in.schedulerMetrics, transactions)
	in.Stop()
	byShard, errRead := in.shardRecords(ctx, from, from.Add(span))
	if err := errors.Join(errBefore, errWait, errAfter, errRead); err != nil {
		return nil, err
	}

	each, errEach := b.replay(ctx, in, from, byShard)
	all, errAll := b.replay(ctx, in, from, [][]*kgo.Record{slices.Concat(byShard...)})
	return slices.Concat([]float64{gaps[0], (after - before) / span.Seconds(), cpu}, each, all), errors.Join(errEach, errAll)
}

// percentDuring returns the share of a core that the brokers take during f. It is zero for those of BELFRY_BROKERS.
func (c *cluster) percentDuring(f func() error) (float64, error) {
	used := func() (sum time.Duration) {
		if c.started == nil {
			return 0
		}
		for _, pid := range c.started.Pids() {
			_, tree := cpuOf(pid)
			sum += tree
		}
		return sum
	}
	before, began := used(), time.Now()
	err := f()
	return 100 * (used() - before).Seconds() / time.Since(began).Seconds(), err
}

// shardRecords returns the records that each shard has written in a period.
func (in *installation) shardRecords(ctx context.Context, from, to time.Time) ([][]*kgo.Record, error) {
	isShard, byProducer := map[int64]bool{}, map[int64][]*kgo.Record{}
	for _, name := range []string{in.names.State(), in.names.Events(), in.names.Runs("cluster-a"), in.names.Control()} {
		err := fetch.ReadAll(ctx, in.kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			if name == in.names.State() {
				isShard[r.ProducerID] = true
			}
			if isShard[r.ProducerID] && r.Timestamp.After(from) && r.Timestamp.Before(to) {
				byProducer[r.ProducerID] = append(byProducer[r.ProducerID], r)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return slices.Collect(maps.Values(byProducer)), nil
}

// replay writes each list of records with a producer of its own, at the pace at which they were written since
// from. It returns the median milliseconds until a record is committed, the transactions a second, and the brokers' load.
func (b *bench) replay(ctx context.Context, in *installation, from time.Time, lists [][]*kgo.Record) ([]float64, error) {
	began := time.Now()
	replayers, failures := make([]replayer, len(lists)), make([]error, len(lists))
	cpu, err := b.kafka.percentDuring(func() error {
		var wg sync.WaitGroup
		for i, records := range lists {
			replayers[i].shift = began.Sub(from)
			wg.Go(func() { failures[i] = replayers[i].run(ctx, in, fmt.Sprint(in.names.Prefix, "bare-", i), records) })
		}
		wg.Wait()
		return errors.Join(failures...)
	})
	if err != nil {
		return nil, err
	}
	var waits []float64
	var commits float64
	for _, r := range replayers {
		waits, commits = append(waits, r.waits...), commits+r.commits
	}
	return []float64{site.Median(waits), commits / time.Since(began).Seconds(), cpu}, nil
}

// replayer is a bare producer. Each of its transactions takes all records that are due.
type replayer struct {
	shift   time.Duration // from a record's timestamp to when it is due
	waits   []float64
	commits float64
}

func (r *replayer) run(ctx context.Context, in *installation, id string, records []*kgo.Record) error {
	producer, err := txn.Open(ctx, in.kafka, id)
	if err != nil {
		return err
	}
	defer producer.Close()
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	untilNext := func() time.Duration { return time.Until(records[0].Timestamp.Add(r.shift)) }
	for len(records) > 0 {
		if err := site.Wait(ctx, untilNext()); err != nil {
			return err
		}
		var batch []*kgo.Record
		for ; len(records) > 0 && untilNext() <= 0; records = records[1:] {
			next := *records[0]
			next.Timestamp, next.Context = next.Timestamp.Add(r.shift), nil
			batch = append(batch, &next)
		}
		if err := r.commit(ctx, producer.Client(), batch); err != nil {
			return err
		}
	}
	return nil
}

func (r *replayer) commit(ctx context.Context, client *kgo.Client, batch []*kgo.Record) error {
	var due []time.Time
	for _, record := range batch {
		due = append(due, record.Timestamp)
	}
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if _, err := txn.ProduceByLeader(ctx, client, batch); err != nil {
		return err
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	r.commits++
	for _, at := range due {
		r.waits = append(r.waits, milliseconds(time.Since(at)))
	}
	return nil
}
