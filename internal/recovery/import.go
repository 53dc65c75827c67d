package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// ImportOptions are the options of Import.
type ImportOptions struct {
	Kafka kafka.Options
	Names topic.Names
	// Shards is the number of shards on this Kafka, which may differ from that of the export.
	Shards int32
	// Mark identifies the export. Imported looks for it.
	Mark string
	// Gaps are those of the ledger, by the shard on this Kafka.
	Gaps map[int32]run.Gaps
}

// markKey returns the key of the tombstone in the state topic that shows that an import was
// committed. Schedulers of all releases pass over it.
func (o *ImportOptions) markKey() string { return "~moved/" + o.Mark }

// fence ends the open transaction of a shard, and returns a producer for the next.
func (o *ImportOptions) fence(ctx context.Context, number int32) (*txn.Producer, error) {
	producer, err := txn.Open(ctx, o.Kafka, owner.TransactionalID(o.Names, number), kgo.TransactionTimeout(txn.ShardTimeout))
	if err != nil {
		return nil, fmt.Errorf("fencing the last owner of shard %d: %w", number, err)
	}
	return producer, nil
}

// transact commits what write writes. Each step of a move or recovery can be repeated, and then
// finds out from the log whether that has happened.
func transact(ctx context.Context, producer *txn.Producer, write func() error) error {
	outcome, err := producer.Transact(ctx, write)
	if outcome == txn.Unknown {
		return fmt.Errorf("%w. Kafka may or may not have committed the change. It is safe to run this command again", err)
	}
	return err
}

// Imported reports whether an earlier Import with this mark was committed. It ends the transaction
// of one that was interrupted.
func Imported(ctx context.Context, o ImportOptions) (found bool, err error) {
	producer, err := o.fence(ctx, 0)
	if err != nil {
		return false, err
	}
	producer.Close()
	err = fetch.ReadAll(ctx, o.Kafka, o.Names.State(), []int32{0}, fetch.ReadCommitted, func(r *kgo.Record) error {
		found = found || string(r.Key) == o.markKey()
		return nil
	})
	return found, err
}

// Import writes the records, which contain the definitions, and the states of an Export in one
// transaction. No scheduler may work on this Kafka.
func Import(ctx context.Context, o ImportOptions, records []*kgo.Record, states []jobstate.JobState) error {
	for number := int32(1); number < o.Shards; number++ {
		producer, err := o.fence(ctx, number)
		if err != nil {
			return err
		}
		producer.Close()
	}
	producer, err := o.fence(ctx, 0)
	if err != nil {
		return err
	}
	defer producer.Close()
	for _, r := range records {
		if slices.Contains(o.Names.Sharded(), r.Topic) {
			r.Partition = topic.Partition(string(r.Key), o.Shards)
		}
	}
	mark := &kgo.Record{Topic: o.Names.State(), Key: []byte(o.markKey())}
	return transact(ctx, producer, func() error {
		cl := producer.Client()
		if err := produce(ctx, cl, o.Names, append(slices.Clone(records), mark)...); err != nil {
			return fmt.Errorf("writing the jobs and tokens: %w", err)
		}
		return o.WriteStates(ctx, cl, states)
	})
}

// WriteStates writes states, and records by which all shards have handled what their topics contain.
func (o *ImportOptions) WriteStates(ctx context.Context, cl *kgo.Client, states []jobstate.JobState) error {
	for number := range o.Shards {
		r := newShardReset(ResetOptions{Names: o.Names, Cause: CauseMoved, Now: time.Now().UTC()}, cl, number)
		r.record.Gaps = o.Gaps[number]
		for _, st := range states {
			if topic.Partition(st.Job, o.Shards) == number {
				r.states[st.Job] = st
			}
		}
		r.raiseFences() // this Kafka may have given higher ones
		if err := r.writeAtEnds(ctx); err != nil {
			return fmt.Errorf("writing the states of shard %d: %w", number, err)
		}
	}
	return nil
}
