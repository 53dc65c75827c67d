package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

var (
	// ErrLargeEnough means that a topic has at least as many partitions as were asked for.
	ErrLargeEnough = errors.New("the number of partitions cannot decrease")
	// ErrManualSize means that a queue does not grow, because somebody has chosen its size.
	ErrManualSize = errors.New("its size was set by hand")
)

// Resize increases the number of partitions to n. The topic may be a queue, a
// dead or an output topic, or members, which gets more lanes. name may omit the
// prefix. Other topics cannot be resized, and no topic can shrink.
func (a *Admin) Resize(ctx context.Context, name string, n int32) error {
	if !strings.HasPrefix(name, a.names.Prefix) {
		name = a.names.Prefix + name
	}
	if name == a.names.Members() {
		return kafka.NeedsRight(a.addLanes(ctx, n), "AlterConfigs and Alter on the topic, and Alter and Describe on the cluster")
	}
	if _, ok := a.names.Cluster(name); !ok {
		return fmt.Errorf("topic %s cannot be resized: only %s and the topics of a cluster can, such as %s", name, a.names.Members(), a.names.Runs("cluster-a"))
	}
	details, err := a.topics(ctx, name)
	if err != nil {
		return err
	}
	d, ok := details[name]
	if !ok {
		return fmt.Errorf("topic %s does not exist", name)
	}
	if has := int32(len(d.Partitions)); has >= n {
		return fmt.Errorf("topic %s already has %d partitions, and %w", name, has, ErrLargeEnough)
	}
	resp, err := a.adm.UpdatePartitions(ctx, int(n), name)
	if err == nil {
		err = resp.Error()
	}
	if err != nil {
		return kafka.NeedsRight(fmt.Errorf("resizing topic %s to %d partitions: %w", name, n, err), "Alter on it")
	}
	return a.awaitLeaders(ctx, map[string]int{name: int(n)})
}

// GrowQueue gives a queue n partitions, and reports whether it had fewer. It returns
// ErrManualSize unless Belfry has chosen the present size.
func (a *Admin) GrowQueue(ctx context.Context, name string, n int32) (bool, error) {
	details, err := a.topics(ctx, name)
	has := int32(len(details[name].Partitions))
	if err != nil || has == 0 || has >= n {
		return false, err
	}
	size, err := a.queueSize(ctx, name)
	if err != nil {
		return false, err
	}
	if !size.Automatic(has) {
		return false, ErrManualSize
	}
	// A refusal must leave no record: the size that somebody then sets would pass for Belfry's.
	resp, err := a.adm.ValidateUpdatePartitions(ctx, int(n), name)
	if err = cmp.Or(err, resp.Error()); err != nil {
		return false, kafka.NeedsRight(fmt.Errorf("adding partitions to %s: %w", name, err), "Alter on it")
	}
	if err := a.saveQueueSize(ctx, name, int16(details[name].Partitions.NumReplicas()), topic.QueueSize{From: has, To: n}); err != nil {
		return false, err
	}
	err = a.Resize(ctx, name, n)
	return err == nil, err
}

// queueSize returns the latest record about a queue.
func (a *Admin) queueSize(ctx context.Context, queue string) (topic.QueueSize, error) {
	name := a.names.QueueSizes()
	if details, err := a.topics(ctx, name); err != nil || len(details) == 0 {
		return topic.QueueSize{}, err
	}
	var latest []byte
	_, err := fetch.ReadRange(ctx, a.cl, name, fetch.Range{From: map[int32]int64{0: fetch.FromStart}}, func(r *kgo.Record) error {
		if string(r.Key) == queue {
			latest = r.Value
		}
		return nil
	})
	var size topic.QueueSize
	if err == nil && len(latest) > 0 {
		size, err = topic.DecodeQueueSize(latest)
	}
	if err != nil {
		return size, kafka.NeedsRight(fmt.Errorf("reading %s: %w", name, err), "Read on it")
	}
	return size, nil
}

// saveQueueSize writes the record about a queue. If their topic is missing, it gets that many replicas.
func (a *Admin) saveQueueSize(ctx context.Context, queue string, replication int16, size topic.QueueSize) error {
	value, err := topic.EncodeQueueSize(size)
	if err != nil {
		return err
	}
	s := topic.QueueSizesSetting(a.names, replication)
	if _, err := a.create(ctx, []topic.Setting{s}, nil, nil); err != nil {
		return err
	}
	if err := a.awaitLeaders(ctx, map[string]int{s.Name: 1}); err != nil {
		return err
	}
	if err := a.cl.ProduceSync(ctx, &kgo.Record{Topic: s.Name, Key: []byte(queue), Value: value}).FirstErr(); err != nil {
		return kafka.NeedsRight(fmt.Errorf("writing to %s: %w", s.Name, err), "Write on it")
	}
	return nil
}

// markManual keeps the queues among new topics from growing. Only the default size needs a record
// for that. A failure is a warning, because the topics work.
func (a *Admin) markManual(ctx context.Context, created []topic.Setting, o EnsureOptions) {
	if o.QueuePartitions != topic.DefaultQueuePartitions {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	for _, s := range created {
		if cluster, _ := a.names.Cluster(s.Name); a.groupOf(s.Name, cluster) == "" {
			continue
		}
		if err := a.saveQueueSize(ctx, s.Name, s.Replication, topic.QueueSize{Manual: true}); err != nil && o.Warn != nil {
			o.Warn(fmt.Sprintf("%s may grow with its workers, unless schedulers have --max-queue-partitions 0: %v", s.Name, err))
		}
	}
}
