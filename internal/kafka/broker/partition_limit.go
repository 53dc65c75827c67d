package broker

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

func tooManyPartitions(partitions int32, listed int) bool {
	return partitions > disk.MaxPartitions || listed > disk.MaxPartitions
}

func tooManyPartitionsMessage() *string {
	return new(fmt.Sprintf("a topic of the embedded broker can have at most %d partitions", disk.MaxPartitions))
}

// boundTopics returns an error response if a new topic would have too many
// partitions, or nil.
func boundTopics(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.CreateTopicsRequest)
	wide := false
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	for _, t := range req.Topics {
		answer := kmsg.NewCreateTopicsResponseTopic()
		answer.Topic, answer.ErrorCode, answer.ErrorMessage = t.Topic, kerr.InvalidPartitions.Code, tooManyPartitionsMessage()
		resp.Topics = append(resp.Topics, answer)
		wide = wide || tooManyPartitions(t.NumPartitions, len(t.ReplicaAssignment))
	}
	if !wide {
		return nil
	}
	return resp
}

// boundPartitions does the same for existing topics.
func boundPartitions(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.CreatePartitionsRequest)
	wide := false
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	for _, t := range req.Topics {
		answer := kmsg.NewCreatePartitionsResponseTopic()
		answer.Topic, answer.ErrorCode, answer.ErrorMessage = t.Topic, kerr.InvalidPartitions.Code, tooManyPartitionsMessage()
		resp.Topics = append(resp.Topics, answer)
		wide = wide || tooManyPartitions(t.Count, len(t.Assignment))
	}
	if !wide {
		return nil
	}
	return resp
}
