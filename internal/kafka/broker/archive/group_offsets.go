package archive

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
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
