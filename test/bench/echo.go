package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// echo is a bare client that receives its own records.
type echo struct{ *kgo.Client }

// newEcho returns an echo on a new topic, with its connections open. The caller must close it.
func (in *installation) newEcho(ctx context.Context) (echo, error) {
	name := in.names.Prefix + "echo"
	if _, err := kadm.NewClient(in.client).CreateTopic(ctx, 1, int16(min(3, len(in.kafka.Brokers))), nil, name); err != nil {
		return echo{}, err
	}
	client, err := in.kafka.Client(kgo.DefaultProduceTopic(name), kgo.ConsumeTopics(name), kgo.FetchMaxWait(5*time.Second))
	if err != nil {
		return echo{}, err
	}
	e := echo{client}
	if err = e.roundTrip(ctx); err != nil {
		e.Close()
	}
	return e, err
}

func (e echo) roundTrip(ctx context.Context) error {
	if err := e.ProduceSync(ctx, kgo.StringRecord("echo")).FirstErr(); err != nil {
		return err
	}
	return e.PollFetches(ctx).Err()
}
