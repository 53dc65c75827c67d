package broker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// retain deletes expired records at start-up, except those of ExpireLater. It deletes all of them
// after expireLaterBy, and then hourly.
func (b *Broker) retain(ctx context.Context) {
	spared, wait := b.o.ExpireLater, expireLaterBy
	for {
		if err := b.expire(ctx, b.retention.Adjust(time.Now()), spared...); err != nil && ctx.Err() == nil {
			b.o.Log.Warn("cannot delete expired records, so the data folder may grow. Retrying later", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		spared, wait = nil, retentionEvery
	}
}

// expire deletes the records of every topic that are older than its
// retention.ms, except for the spared topics. It keeps the last batch of each partition, which is a marker
// if all records have expired.
func (b *Broker) expire(ctx context.Context, now time.Time, spared ...string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.addrs...), kgo.RequestRetries(2),
		kgo.SASL(scram.Auth{User: User, Pass: b.secret}.AsSha256Mechanism()))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	topics, err := disk.ReadTopics(b.data())
	if err != nil {
		return err
	}
	for _, t := range topics {
		before, ok := t.ExpiresBefore(now)
		if !ok || slices.Contains(spared, t.Name) {
			continue
		}
		_, err := b.step(func() (bool, error) {
			return false, errors.Join(b.endExpiredSegments(ctx, cl, &t, before), expireTopic(ctx, adm, t.Name, before))
		})
		if err != nil {
			return fmt.Errorf("topic %s: %w", t.Name, err)
		}
	}
	return nil
}

// endExpiredSegments ends the active segments that have records from before that time (erase.go).
func (b *Broker) endExpiredSegments(ctx context.Context, cl *kgo.Client, t *disk.TopicEntry, before int64) error {
	if t.Compacted() {
		return nil
	}
	kept, err := kadm.NewClient(cl).ListOffsetsAfterMilli(ctx, before, t.Name)
	kept.Each(func(first kadm.ListedOffset) {
		bases, _ := disk.Segments(filepath.Join(b.data(), disk.PartitionName(t.Name, first.Partition)), ".dat") // an empty partition has no folder
		if first.Err == nil && len(bases) > 0 && bases[len(bases)-1] < first.Offset {
			err = errors.Join(err, b.endSegment(ctx, cl, t.Name, first.Partition))
		}
	})
	return err
}

// expireTopic deletes records older than before, in milliseconds since 1970.
func expireTopic(ctx context.Context, adm *kadm.Client, name string, before int64) error {
	starts, err := adm.ListStartOffsets(ctx, name)
	if err != nil {
		return err
	}
	ends, err := adm.ListEndOffsets(ctx, name)
	if err != nil {
		return err
	}
	kept, err := adm.ListOffsetsAfterMilli(ctx, before, name)
	if err != nil {
		return err
	}
	deleted := kadm.Offsets{}
	kept.Each(func(first kadm.ListedOffset) {
		start, _ := starts.Lookup(name, first.Partition)
		end, _ := ends.Lookup(name, first.Partition)
		upTo := min(first.Offset, end.Offset-1)
		if first.Err == nil && start.Err == nil && end.Err == nil && upTo > start.Offset {
			deleted.AddOffset(name, first.Partition, upTo, -1)
		}
	})
	if len(deleted) == 0 {
		return nil
	}
	_, err = adm.DeleteRecords(ctx, deleted)
	return err
}

// openRetention returns the clock by which the records of a data folder expire.
func openRetention(dir string) *clock.Retention {
	var lastUse time.Time
	if info, err := os.Stat(filepath.Join(disk.DataIn(dir), disk.ProducersFile)); err == nil {
		lastUse = info.ModTime()
	}
	r := clock.OpenRetention(filepath.Join(dir, "retention-clock"), lastUse)
	r.Adjust(time.Now())
	return r
}
