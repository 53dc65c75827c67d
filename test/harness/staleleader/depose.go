package staleleader

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Depose gives partition 0 of a topic to the next broker, and keeps that from its leader. The old
// leader goes on describing itself as the leader, and answers as if no record had come since.
// It returns that broker.
func Depose(ctx context.Context, c *kfake.Cluster, cl *kgo.Client, topic string) (int32, error) {
	view, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
	if err != nil {
		return 0, err
	}
	last := c.PartitionInfo(topic, 0)
	c.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if c.CurrentNode() != last.Leader {
			return nil, nil, false
		}
		switch req := req.(type) {
		case *kmsg.MetadataRequest:
			frozen := *view
			frozen.Version = req.Version
			return &frozen, nil, true
		case *kmsg.ListOffsetsRequest:
			resp := kmsg.NewPtrListOffsetsResponse()
			resp.Version = req.Version
			resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: last.HighWatermark}}}}
			return resp, nil, true
		case *kmsg.FetchRequest:
			c.SleepControl(func() { <-time.After(time.Duration(req.MaxWaitMillis) * time.Millisecond) })
			return emptyFetch(req, last), nil, true
		}
		return nil, nil, false
	})
	return last.Leader, c.MoveTopicPartition(topic, 0, (last.Leader+1)%int32(len(view.Brokers)))
}

func emptyFetch(req *kmsg.FetchRequest, last *kfake.PartitionInfo) *kmsg.FetchResponse {
	resp := kmsg.NewPtrFetchResponse()
	resp.Version = req.Version
	for _, t := range req.Topics {
		p := kmsg.NewFetchResponseTopicPartition()
		p.HighWatermark, p.LastStableOffset = last.HighWatermark, last.LastStableOffset
		resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}})
	}
	return resp
}
