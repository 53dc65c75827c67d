package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// GroupOffset is how far a consumer group has read a partition.
type GroupOffset struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// GroupOffsets returns the committed offsets of all groups, sorted by group.
func GroupOffsets(ctx context.Context, cl *kgo.Client) ([]GroupOffset, error) {
	admin := kadm.NewClient(cl)
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the consumer groups: %w", err)
	}
	var all []GroupOffset
	for _, group := range groups.Groups() {
		offsets, err := admin.FetchOffsets(ctx, group)
		if err != nil {
			return nil, fmt.Errorf("reading the offsets of group %s: %w", group, err)
		}
		for _, o := range offsets.Sorted() {
			if o.Err == nil && o.At >= 0 {
				all = append(all, GroupOffset{group, o.Topic, o.Partition, o.At, o.Metadata})
			}
		}
	}
	return all, nil
}

// commitOffsets sets the offsets of groups that have no members.
func (b *Broker) commitOffsets(ctx context.Context, all []GroupOffset) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...), kgo.DisableClientMetrics(), kgo.SASL(scram.Auth{User: User, Pass: b.Secret()}.AsSha256Mechanism()))
	if err != nil {
		return err
	}
	defer cl.Close()
	byGroup := map[string]kadm.OffsetsList{}
	for _, o := range all {
		byGroup[o.Group] = append(byGroup[o.Group], kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata})
	}
	for group, offsets := range byGroup {
		if err := kadm.NewClient(cl).CommitAllOffsets(ctx, group, offsets.Offsets()); err != nil {
			return fmt.Errorf("restoring the offsets of group %.100q: %w", group, err)
		}
	}
	return nil
}
