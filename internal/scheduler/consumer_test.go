package scheduler_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

// TestAStaleLeaderRepeatsNoRequest refuses the position of a new owner, as a broker does that was cut
// off and still takes itself for the leader. The first request came before its job, and must stay refused.
func TestAStaleLeaderRepeatsNoRequest(t *testing.T) {
	t.Parallel()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := newWorld(t, c.ListenAddrs())
	w.follow()
	stop := w.start("one")
	w.answered(w.ask("early", "asked"))
	w.define("asked", "")
	second := w.ask("second", "asked")
	require.Equal(t, second, w.receive("asked", 1)[0].ID)
	stop()

	stale := staleleader.RefuseFetch(c, w.names.Commands(), topic.Partition("asked", shards))
	w.start("two")
	require.NoError(t, stale.Wait(t.Context(), 1))
	third := w.ask("third", "asked")
	require.Equal(t, third, w.receive("asked", 1)[0].ID)
}
