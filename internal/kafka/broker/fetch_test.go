package broker

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFullAnswerHidesAbortedRecords(t *testing.T) {
	b := start(t, Options{})
	create(t, client(t, b), "state", 1, nil)
	transact(t, b, kgo.TryAbort, "k=aborted")
	transact(t, b, kgo.TryCommit, "k="+strings.Repeat("committed", 10))

	reader, err := options(b).Client(kgo.ConsumeTopics("state"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxBytes(100))
	require.NoError(t, err)
	defer reader.Close()
	fetched := reader.PollRecords(limited(t), 1)
	require.NoError(t, fetched.Err())
	require.Contains(t, string(fetched.Records()[0].Value), "committed")
}
