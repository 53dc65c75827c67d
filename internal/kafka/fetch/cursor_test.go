package fetch_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestCursorNoticesATopicThatWasCreatedAgain(t *testing.T) {
	c, o := kafkatest.Fake(t, 1, 1)
	kafkatest.Write(t, c, "t", "old")
	cursor, err := fetch.Load(t.Context(), o, "t", func(*kgo.Record) error { return nil })
	require.NoError(t, err)

	kafkatest.Recreate(t, c, "t")
	kafkatest.Write(t, c, "t", "first")
	kafkatest.Write(t, c, "t", "second")
	err = cursor.Follow(t.Context(), o, func(*kgo.Record) error { return errors.New("it has skipped the first record") })
	require.True(t, fetch.OffsetsInvalid(err), err)
}
