package broker

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyHeartbeatsNeedNoCheckpoint(t *testing.T) {
	b, cl := startIdle(t)
	b.o.HeartbeatTopics = []string{"members"}
	create(t, cl, "members", 1, nil)
	create(t, cl, "events", 1, nil)
	require.False(t, b.idleSinceCheckpoint(), "there are new topics")

	require.NoError(t, b.writeCheckpoint())
	produce(t, cl, "members", "a=1")
	require.True(t, b.idleSinceCheckpoint())

	produce(t, cl, "events", "a=1")
	require.False(t, b.idleSinceCheckpoint())
}
