package process

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
)

func TestAwaitKafkaTakesASecretThatAppearsLater(t *testing.T) {
	t.Parallel()
	b, err := broker.Start(t.Context(), broker.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	current := kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, Password: b.Secret()}
	outdated := kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, Password: "of an earlier folder"}
	log := slog.New(slog.DiscardHandler)

	for _, first := range []kafka.SASL{{}, outdated} {
		o := kafka.Options{Brokers: b.Addrs(), SASL: first}
		_, err = AwaitKafka(t.Context(), &o, func() kafka.SASL { return current }, time.Minute, log)
		require.NoError(t, err)
		require.Equal(t, current, o.SASL)
	}

	o := kafka.Options{Brokers: b.Addrs(), SASL: outdated}
	_, err = AwaitKafka(t.Context(), &o, func() kafka.SASL { return outdated }, time.Minute, log)
	require.ErrorContains(t, err, "check sasl_user")
}
