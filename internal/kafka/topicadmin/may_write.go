package topicadmin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// WriteDenied reports whether Kafka says that the client may not write to a topic.
func (a *Admin) WriteDenied(ctx context.Context, name string) bool {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics, request.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &name}}, true
	response, err := request.RequestWith(ctx, a.cl)
	if err != nil || len(response.Topics) != 1 {
		return false
	}
	allowed := response.Topics[0].AuthorizedOperations // negative if the broker does not tell
	return allowed > 0 && allowed&(1<<kmsg.ACLOperationWrite) == 0
}
