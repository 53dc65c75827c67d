package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// hangLimit is when Kafka itself would abort a transaction that hangs. No arm lasts that long.
const hangLimit = 10 * time.Minute

// hang leaves a transaction open in each partition of the states, as a broker's fault can
// (KIP-664). It took effect if readers cannot get to the end.
func hang(v *victim, _ []string) action {
	a := v.lab.arm
	var cl *kgo.Client
	return action{
		Do: func(ctx context.Context) (err error) {
			if cl, err = txn.NewClient(v.lab.client, a.Names.Prefix+"hanging", kgo.TransactionTimeout(hangLimit)); err != nil {
				return err
			}
			if err := cl.BeginTransaction(); err != nil {
				return err
			}
			var records []*kgo.Record
			for shard := range int32(a.o.shards) {
				records = append(records, &kgo.Record{Topic: a.Names.State(), Partition: shard, Key: []byte("hanging")})
			}
			return cl.ProduceSync(ctx, records...).FirstErr()
		},
		Undo: func(ctx context.Context) error {
			if cl == nil {
				return nil
			}
			defer cl.Close()
			return cl.EndTransaction(ctx, kgo.TryAbort)
		},
		Took: func(ctx context.Context) bool {
			stable, err := fetch.LastStableOffset(ctx, cl, a.Names.State(), 0)
			if err != nil {
				return false
			}
			ends, err := fetch.EndOffsets(ctx, cl, a.Names.State(), 0)
			return err == nil && ends[0] > stable
		},
	}
}
