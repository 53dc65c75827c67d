package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

const (
	// messageTopics starts the names of the topics. Each installation has its own, because the
	// consumer reads from the start.
	messageTopics = "bench-ticks-"
	dueHeader     = "Belfry-Due"
)

// messages measures when a read_committed consumer gets the messages of jobs. The bare client is
// an idempotent producer without transactions.
func (b *bench) messages(ctx context.Context) error { return b.lateness(ctx, b.inUp, openTopic) }

// messagesOnKafka does so with a scheduler that has the lead of `belfry up`.
func (b *bench) messagesOnKafka(ctx context.Context) error {
	policy, err := b.messagePolicy()
	if err != nil {
		return err
	}
	return b.lateness(ctx, b.membersOnKafka(policy, "BELFRY_LEAD="+lead.String()), openTopic)
}

// messagePolicy returns the variable that lets a worker write to the topics.
func (b *bench) messagePolicy() (string, error) {
	policy := filepath.Join(b.dir, "messages-policy.yaml")
	return "BELFRY_POLICY=" + policy, os.WriteFile(policy, []byte("topics: ['"+messageTopics+"*']\n"), 0o600)
}

func openTopic(ctx context.Context, in *installation, arrived func(time.Time)) (receiver, error) {
	messageTopic := messageTopics + strconv.FormatInt(time.Now().UnixNano(), 10)
	_, err := topicadmin.NewAdmin(in.client, in.names).CreateMessageTopic(ctx, messageTopic, 1, 0)
	producer, errProducer := in.kafka.Client()
	if err := errors.Join(err, errProducer); err != nil {
		return receiver{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	var consumer sync.WaitGroup
	consumer.Go(func() { // if it fails, too few messages arrive
		_ = fetch.Follow(ctx, in.kafka, messageTopic, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			for _, h := range r.Headers {
				if h.Key != dueHeader {
					continue
				}
				due, err := time.Parse(time.RFC3339, string(h.Value))
				if err != nil {
					return err
				}
				arrived(due)
			}
			return nil
		})
	})
	return receiver{
		action: job.Action{Kafka: &job.Message{Topic: messageTopic, Value: "tick"}},
		bare: func(ctx context.Context, due time.Time) error {
			headers := []kgo.RecordHeader{{Key: dueHeader, Value: []byte(due.Format(time.RFC3339))}}
			return producer.ProduceSync(ctx, &kgo.Record{Topic: messageTopic, Value: []byte("tick"), Headers: headers}).FirstErr()
		},
		close: func() {
			stop()
			consumer.Wait()
			producer.Close()
		},
	}, nil
}
