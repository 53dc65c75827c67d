package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStackStopsInReverseAndJoinsErrors(t *testing.T) {
	st := NewStack(slog.New(slog.DiscardHandler))
	var order []string
	push := func(name string, err error) {
		st.Push(name, func(context.Context) error {
			order = append(order, name)
			return err
		})
	}
	push("broker", errors.New("disk full"))
	push("scheduler", nil)
	push("worker", errors.New("stuck"))
	err := st.Close(time.Second)
	require.Equal(t, []string{"worker", "scheduler", "broker"}, order)
	require.EqualError(t, err, "stopping worker: stuck\nstopping broker: disk full")
	require.NoError(t, st.Close(time.Second), "nothing is stopped twice")
}

// TestStackStopsWhatIsPushedMeanwhile covers a job file that starts a worker
// while the process is shutting down.
func TestStackStopsWhatIsPushedMeanwhile(t *testing.T) {
	st := NewStack(slog.New(slog.DiscardHandler))
	stopped := false
	st.Push("source", func(context.Context) error {
		st.Push("late worker", func(context.Context) error { stopped = true; return nil })
		return nil
	})
	require.NoError(t, st.Close(time.Second))
	require.True(t, stopped)
}

func TestRolesEndInOrderAndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := NewStack(slog.New(slog.DiscardHandler))
		r := &Group{stack: st, failed: make(chan error, 1)}
		ctx, cancel := context.WithCancel(t.Context())
		var order []string
		for _, name := range []string{"scheduler", "worker"} {
			r.Start(ctx, name, func(ctx context.Context) error {
				<-ctx.Done()
				order = append(order, name)
				return ctx.Err()
			})
		}
		cancel()
		require.NoError(t, r.Wait(ctx), "being told to stop is no failure")
		synctest.Wait()
		require.Empty(t, order, "a role outlives ctx until its turn has come")
		require.NoError(t, st.Close(time.Minute))
		require.Equal(t, []string{"worker", "scheduler"}, order)

		release := make(chan struct{})
		r.Start(t.Context(), "deaf", func(context.Context) error { <-release; return nil })
		begin := time.Now()
		require.ErrorContains(t, st.Close(time.Minute), "stopping deaf: timed out while stopping")
		require.Equal(t, time.Minute, time.Since(begin))
		close(release)
	})
}

func TestRolesTellOfTheFirstFailure(t *testing.T) {
	for name, fail := range map[string]error{"error": errors.New("boom"), "silent end": nil} {
		t.Run(name, func(t *testing.T) {
			st := NewStack(slog.New(slog.DiscardHandler))
			r := &Group{stack: st, failed: make(chan error, 1)}
			r.Start(t.Context(), "worker", func(context.Context) error { return fail })
			require.ErrorContains(t, r.Wait(t.Context()), "worker: ")
			require.NoError(t, st.Close(time.Minute))
		})
	}
}

func TestBeingStoppedWhileStartingIsNoFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	waiting := fmt.Errorf("waiting for Kafka: %w", context.Canceled)
	require.Error(t, IgnoreCanceled(ctx, waiting), "somebody else's end")
	cancel()
	require.NoError(t, IgnoreCanceled(ctx, waiting))
	require.Error(t, IgnoreCanceled(ctx, errors.New("disk full")))
}
