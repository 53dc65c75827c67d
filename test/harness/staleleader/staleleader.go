package staleleader

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RefuseFetch answers the next fetch of a partition with OFFSET_OUT_OF_RANGE.
func RefuseFetch(c *kfake.Cluster, topic string, partition int32) *kfake.FaultHandle {
	return c.Fault(kfake.Fault{
		Keys:       []kmsg.Key{kmsg.Fetch},
		Topic:      topic,
		Partitions: []int32{partition},
		Err:        kerr.OffsetOutOfRange,
	})
}

// ListEmpty says that every partition is empty, unless the request names a leader epoch. Only
// by the epoch can a broker tell that it was replaced.
func ListEmpty(c *kfake.Cluster) {
	c.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, t := range req.(*kmsg.ListOffsetsRequest).Topics {
			listed := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				if p.CurrentLeaderEpoch >= 0 {
					return nil, nil, false
				}
				listed.Partitions = append(listed.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition})
			}
			resp.Topics = append(resp.Topics, listed)
		}
		return resp, nil, true
	})
}
