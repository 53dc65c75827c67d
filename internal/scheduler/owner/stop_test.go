package owner

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// finishInBackground returns the result of a shard that has written nothing, once all other goroutines are blocked.
func finishInBackground(ctx context.Context, r *saveRounds) <-chan bool {
	result := make(chan bool, 1)
	go func() { result <- r.finish(ctx, false) }()
	synctest.Wait()
	return result
}

func TestShardSavesAgainIfAnotherOneHasWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r saveRounds
		r.join()
		r.join()

		first := finishInBackground(t.Context(), &r)
		require.Empty(t, first, "the other shard may still send a signal")
		require.True(t, r.finish(t.Context(), true))
		require.True(t, <-first)

		second := finishInBackground(t.Context(), &r)
		require.False(t, r.finish(t.Context(), false))
		require.False(t, <-second)
	})
}

func TestShardStopsWaitingForOneThatFailsOrHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r saveRounds
		r.join()
		r.join()
		besideFailed := finishInBackground(t.Context(), &r)
		r.leave()
		require.False(t, <-besideFailed)

		r.join()
		ctx, cancel := context.WithCancel(t.Context())
		besideHung := finishInBackground(ctx, &r)
		cancel()
		require.False(t, <-besideHung)
	})
}
