package metadata

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FromBroker returns what a broker knows about a topic.
func FromBroker(ctx context.Context, broker kmsg.Requestor, name string) (kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = new(name)
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return kmsg.MetadataResponseTopic{}, err
	}
	if len(resp.Topics) != 1 {
		return kmsg.MetadataResponseTopic{}, fmt.Errorf("asked for one topic, but the broker returned %d", len(resp.Topics))
	}
	return resp.Topics[0], kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// AnyBroker sends a request to one of the brokers that its client knows. Only if that fails does it
// let the client choose, which also keeps a connection to each seed.
type AnyBroker struct{ Client *kgo.Client }

// Request implements kmsg.Requestor.
func (a AnyBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if known := a.Client.DiscoveredBrokers(); len(known) > 0 {
		if resp, err := known[rand.IntN(len(known))].Request(ctx, req); err == nil || ctx.Err() != nil {
			return resp, err
		}
	}
	return a.Client.Request(ctx, req)
}
