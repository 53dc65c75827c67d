package blocking

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAHangCostsFewThreadsAndEndsWithItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Guard
		var begun atomic.Int32
		share := make(chan struct{})
		read := func() (string, error) {
			begun.Add(1)
			<-share
			return "content", nil
		}
		for range 24 * 60 * 60 / 10 {
			_, err := Call(t.Context(), &g, "share", 5*time.Second, read)
			require.ErrorIs(t, err, ErrTimedOut)
			<-time.After(10 * time.Second)
		}
		require.Less(t, begun.Load(), int32(20), "calls in a day")
		require.NoError(t, Run(t.Context(), &g, "disk", time.Second, func() error { return nil }), "another key")

		close(share)
		synctest.Wait()
		content, err := Call(t.Context(), &g, "share", 5*time.Second, read)
		require.NoError(t, err)
		require.Equal(t, "content", content)
	})
}

func TestANewMountWorksAlthoughOldCallsNeverReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Guard
		hang := func() error { <-t.Context().Done(); return nil }
		require.ErrorIs(t, Run(t.Context(), &g, "share", time.Second, hang), ErrTimedOut)
		<-time.After(time.Second)
		require.NoError(t, Run(t.Context(), &g, "share", time.Second, func() error { return nil }))
	})
}

func TestACallEndsWithItsContext(t *testing.T) {
	cancelled := errors.New("cancelled by ann")
	ctx, cancel := context.WithCancelCause(t.Context())
	err := Run(ctx, new(Guard), "share", time.Hour, func() error {
		cancel(cancelled)
		<-t.Context().Done()
		return nil
	})
	require.ErrorIs(t, err, cancelled)
}
