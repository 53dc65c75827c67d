package fetch

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// Cursor says how far a topic has been read. Offsets alone do not: if the topic is created again
// between two reads, and grows as far, the second one would skip its first records.
type Cursor struct {
	topic string
	id    kadm.TopicID
	next  map[int32]int64
}

// Load calls each for the committed records of a topic, like ReadAll, and returns where to go on.
func Load(ctx context.Context, o kafka.Options, topic string, each func(*kgo.Record) error) (*Cursor, error) {
	cl, err := o.Client()
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	about, err := metadata.DescribeTopic(ctx, cl, topic)
	if err != nil {
		return nil, fmt.Errorf("reading topic %s: %w", topic, err)
	}
	next, err := read(ctx, cl, reader{topic: topic, topicID: about.ID, isolation: ReadCommitted}, each)
	if err != nil {
		return nil, err
	}
	return &Cursor{topic: topic, id: about.ID, next: next}, nil
}

// Follow calls each for the later records until ctx ends, and moves c along. After an error, it can
// be called again unless OffsetsInvalid is true.
func (c *Cursor) Follow(ctx context.Context, o kafka.Options, each func(*kgo.Record) error) error {
	cl, err := o.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	r := follower(o, c.topic, c.next, ReadCommitted)
	r.topicID = c.id
	c.next, err = read(ctx, cl, r, each)
	return err
}
