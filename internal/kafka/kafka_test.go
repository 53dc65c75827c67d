package kafka_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestCheckFeatures(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, _ topic.Names) {
		require.NoError(t, kafka.Await(kafkatest.Limited(t), o, 10*time.Second, discard()))
		require.NoError(t, kafka.CheckFeatures(kafkatest.Limited(t), kafkatest.Client(t, o)))
	})
}

func TestCheckFeaturesOldBroker(t *testing.T) {
	for name, c := range map[string]struct {
		version *kversion.Versions
		missing string
	}{
		"2.4 has transactions but no KIP-447": {kversion.V2_4_0(), "KIP-447"},
		"0.10.2 has no transactions":          {kversion.V0_10_2(), "transactions"},
	} {
		t.Run(name, func(t *testing.T) {
			o := kafkatest.InProcess(t, kfake.MaxVersions(c.version))
			err := kafka.CheckFeatures(kafkatest.Limited(t), kafkatest.Client(t, o))
			require.ErrorContains(t, err, "too old")
			require.ErrorContains(t, err, c.missing)
		})
	}
	o := kafkatest.InProcess(t, kfake.MaxVersions(kversion.V2_5_0()))
	require.NoError(t, kafka.CheckFeatures(kafkatest.Limited(t), kafkatest.Client(t, o)))
}

func TestClassify(t *testing.T) {
	for class, errs := range map[kafka.Class][]error{
		kafka.ClassNone:          {nil},
		kafka.ClassFenced:        {kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.IllegalGeneration, fmt.Errorf("ending: %w", kerr.UnknownMemberID)},
		kafka.ClassTimeout:       {context.DeadlineExceeded, kgo.ErrRecordTimeout, kerr.RequestTimedOut},
		kafka.ClassAuthorization: {kerr.TopicAuthorizationFailed, kerr.SaslAuthenticationFailed},
		kafka.ClassTopicGone:     {kerr.UnknownTopicOrPartition, kerr.UnknownTopicID},
		kafka.ClassTooLarge:      {kerr.MessageTooLarge},
		kafka.ClassUnreachable:   {kerr.NotLeaderForPartition, kerr.NotEnoughReplicas, &kgo.ErrFirstReadEOF{}},
		kafka.ClassClosed:        {kgo.ErrClientClosed, context.Canceled},
		kafka.ClassOther:         {fmt.Errorf("anything"), kerr.PolicyViolation},
	} {
		for _, err := range errs {
			require.Equal(t, class, kafka.Classify(err), "%v", err)
		}
		if class != kafka.ClassNone {
			require.Contains(t, kafka.Classes(), class)
		}
	}
}

func TestClassifyOversizedRecord(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl, _ := kafkatest.WithTopics(t, o, names)
		big := strings.Repeat("incompressible? no matter: the client counts first", 1<<20/40)
		err := cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, big)).FirstErr()
		require.Equal(t, kafka.ClassTooLarge, kafka.Classify(err), "%v", err)
	})
}

func TestClassifyDeletedTopic(t *testing.T) {
	o := kafkatest.InProcess(t)
	cl := kafkatest.Client(t, o, kgo.UnknownTopicRetries(1))
	err := cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record("nothing", 0, "x")).FirstErr()
	require.Equal(t, kafka.ClassTopicGone, kafka.Classify(err), "%v", err)
}
