package worker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// partitionsEvery is how often the numbers of partitions are looked up again: the output
// and dead topics may grow.
const partitionsEvery = time.Minute

// partitions holds how many partitions the topics have whose records are placed by key.
type partitions struct {
	output, dead, control, members     string
	outputN, deadN, controlN, membersN atomic.Int32
	// installation identifies this installation of Belfry among all: it is the ID of its
	// members topic.
	installation string
}

// ofOutput returns the topic and partition for the output of a run.
func (p *partitions) ofOutput(runID string) (string, int32) {
	return p.output, topic.Partition(runID, p.outputN.Load())
}

// ofDead returns the topic and partition for the dead letter with a key.
func (p *partitions) ofDead(key string) (string, int32) {
	return p.dead, topic.Partition(key, p.deadN.Load())
}

// ofControl returns the partition of the control topic for a cluster's workers. That
// topic never grows.
func (p *partitions) ofControl(cluster string) int32 {
	return topic.ControlPartition(cluster, p.controlN.Load())
}

// learn looks the numbers up.
func (p *partitions) learn(ctx context.Context, cl *kgo.Client) error {
	about, err := metadata.Describe(ctx, cl, p.output, p.dead, p.control, p.members)
	if err != nil {
		return fmt.Errorf("listing topics: %w", err)
	}
	details := about.Topics
	if p.installation == "" {
		p.installation = details[p.members].ID.String()
	}
	return errors.Join(
		count(details, p.output, &p.outputN),
		count(details, p.dead, &p.deadN),
		count(details, p.control, &p.controlN),
		count(details, p.members, &p.membersN))
}

func count(details kadm.TopicDetails, name string, n *atomic.Int32) error {
	d := details[name]
	if metadata.Missing(d.Err) {
		return fmt.Errorf("topic %s does not exist; check --cluster, or create the topics of the cluster first: %w", name, d.Err)
	}
	if d.Err != nil {
		return fmt.Errorf("topic %s: %w", name, d.Err)
	}
	if len(d.Partitions) == 0 {
		return fmt.Errorf("topic %s has no partitions", name)
	}
	n.Store(int32(len(d.Partitions)))
	return nil
}

// follow looks the numbers up regularly until ctx ends. While Kafka does not answer, the
// last known ones stay.
func (p *partitions) follow(ctx context.Context, cl *kgo.Client) {
	tick := time.NewTicker(partitionsEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			bounded, cancel := context.WithTimeout(ctx, partitionsEvery)
			_ = p.learn(bounded, cl)
			cancel()
		}
	}
}
