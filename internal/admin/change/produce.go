package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Produce writes records that need no audit record, such as requests for timers. Unlike Write, it ignores DryRun.
func (a *Author) Produce(ctx context.Context, records []*kgo.Record) error {
	return a.ProduceWith(ctx, a.producer, records)
}

// ProduceWith writes records with a given producer, such as that of a transaction, and returns when all
// are acknowledged. It returns a *topicadmin.StallError if Kafka does not take them in time. After the
// first write to a passive Kafka, it calls Options.OnPassive.
func (a *Author) ProduceWith(ctx context.Context, with topicadmin.Producer, records []*kgo.Record) error {
	if err := a.RefuseIfMoved(ctx, records); err != nil {
		return err
	}
	if len(records) > 0 {
		if err := BeginWriting(ctx); err != nil {
			return err
		}
	}
	failed, err := topicadmin.NewAdmin(a.Topics.Client, a.Topics.Names).Produce(ctx, with, records, a.options.OnStall)
	if failed != nil {
		return unwritten(failed, err)
	}
	if err == nil && a.options.OnPassive != nil {
		a.firstWrite.Do(func() {
			if a.Passive(ctx) {
				a.options.OnPassive(NothingRunsHere)
			}
		})
	}
	return err
}

// RefuseIfMoved returns ErrMoved if the jobs have moved to another Kafka, where these records would never arrive.
// Tokens can still be changed, because they guard the history that this server goes on showing.
func (a *Author) RefuseIfMoved(ctx context.Context, records []*kgo.Record) error {
	aboutJobs := slices.ContainsFunc(records, func(r *kgo.Record) bool {
		return r.Topic != a.Topics.Names.Access() && r.Topic != a.Topics.Names.Audit()
	})
	if aboutJobs && a.HasMoved(ctx) {
		return ErrMoved
	}
	return nil
}

// NothingRunsHere is the warning about a change that was written to a passive Kafka, where no scheduler reads it.
const NothingRunsHere = "this Kafka is passive, so nothing runs here; if the jobs have moved, repeat this on the Kafka that has them"

// Passive reports whether this Kafka is marked passive, like a standby copy, so that no
// scheduler acts on a change. It returns false if that cannot be read.
func (a *Author) Passive(ctx context.Context) bool {
	passive, err := scan.ShareRead(ctx, a.Topics.Batch, "passive", 1, a.Topics.Admin().Passive)
	return err == nil && passive
}

// ResultWarnsOfPassive reports whether the caller must add NothingRunsHere to the result of its change. That is
// so on a passive Kafka, unless Options.OnPassive gives the warning, as in a command.
func (a *Author) ResultWarnsOfPassive(ctx context.Context) bool {
	return a.options.OnPassive == nil && a.Passive(ctx)
}

// unwritten returns the error about a record that Kafka has refused. It names the
// record's key and topic, and says how to create a missing topic.
func unwritten(r *kgo.Record, err error) error {
	if kafka.Classify(err) == kafka.ClassTopicGone {
		return fmt.Errorf("writing %s: topic %s does not exist. Create it with \"belfry topics create\" (%w)", r.Key, r.Topic, err)
	}
	return fmt.Errorf("writing %s to topic %s: %w", r.Key, r.Topic, err)
}

// NoteWritten passes records to Options.OnWritten. A caller of ProduceWith calls it once its transaction is committed.
func (a *Author) NoteWritten(ctx context.Context, records []*kgo.Record) {
	a.options.OnWritten(ctx, records)
}

// HasMoved reports whether the jobs are known to have left this Kafka for another.
func (a *Author) HasMoved(ctx context.Context) bool {
	return a.options.Moved != nil && a.options.Moved(ctx)
}
