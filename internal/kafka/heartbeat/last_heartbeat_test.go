package heartbeat

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/kafkaauth"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestLastHeartbeatLogsIn checks that the message is all that a keeper needs to get
// a token or the keys of AWS.
func TestLastHeartbeatLogsIn(t *testing.T) {
	provider, aws := kafkaauth.NewProvider(t, "belfry", time.Hour), kafkaauth.NewAWS(t)
	aws.UsePodIdentity()
	t.Setenv("OTHER_SECRET", "huntertwo-other")
	for broker, sasl := range map[*kafkaauth.Broker]kafka.SASL{
		aws.Broker: {Mechanism: "AWS_MSK_IAM"},
		provider.Broker(): {Mechanism: "OAUTHBEARER", OAuth: kafka.OAuth{
			TokenURL: provider.TokenURL, ClientID: kafkaauth.ClientID, ClientSecret: kafkaauth.ClientSecret,
			Scopes: kafkaauth.Scope, Audience: kafkaauth.Audience,
		}},
	} {
		t.Run(sasl.Mechanism, func(t *testing.T) {
			o := kafka.Options{Brokers: broker.ListenAddrs(), SASL: sasl, RequestTimeout: 25 * time.Second, Environment: sasl.Environment(os.Environ())}
			message, err := topic.Marshal(LastHeartbeat{
				Kafka: o, Topic: kafkaauth.Topic, Heartbeat: member.Heartbeat{ID: "w1", Role: member.RoleWorker, Lanes: 1, Died: true},
			})
			require.NoError(t, err)
			require.NotContains(t, string(message), "huntertwo-other")
			var decoded LastHeartbeat
			require.NoError(t, topic.Unmarshal(message, &decoded))
			require.Equal(t, o.RequestTimeout, decoded.Kafka.RequestTimeout)

			// The variables that keep the SDK on this host stay.
			kafkaauth.Unsetenv(t, "AWS_CONTAINER_CREDENTIALS_FULL_URI")
			kafkaauth.Unsetenv(t, "AWS_REGION")
			site.Await(t, 2*time.Minute, "the last heartbeat", func() bool { return SendLastHeartbeat(message, time.Now()) == nil })
			require.Positive(t, broker.Logins.Load())
		})
	}
}
