package topicadmin_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// A scheduler that starts after `belfry passive` may ask any broker, also one that is behind.
func TestSetPassiveWaitsForEveryBroker(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	names, cl := topic.Names{Prefix: "t."}, kafkatest.Client(t, kafka.Options{Brokers: c.ListenAddrs()})
	cluster, err := kmsg.NewPtrMetadataRequest().RequestWith(kafkatest.Limited(t), cl)
	require.NoError(t, err)

	var staleAnswers, staleCode atomic.Int32
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if c.CurrentNode() != 1 || len(req.(*kmsg.MetadataRequest).Topics) != 1 || staleAnswers.Add(-1) < 0 {
			return nil, nil, false
		}
		resp := *cluster
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new(names.Passive()), ErrorCode: int16(staleCode.Load())}}
		return &resp, nil, true
	})
	for _, step := range []struct {
		passive bool
		stale   int16
	}{{true, kerr.UnknownTopicOrPartition.Code}, {false, 0}} {
		staleCode.Store(int32(step.stale))
		staleAnswers.Store(3)
		require.NoError(t, topicadmin.NewAdmin(cl, names).SetPassive(kafkatest.Limited(t), step.passive))
		require.Negative(t, staleAnswers.Load(), "the broker has not caught up with passive=%t", step.passive)
	}
}
