package kafka

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/clock"
)

// quotaBroker returns the dialer of a broker that answers four connections a second in their
// order, also those that were given up.
func quotaBroker(ctx context.Context) dialFunc {
	queue := make(chan net.Conn, 10_000)
	go func() {
		for clock.Sleep(ctx, 250*time.Millisecond) {
			select {
			case conn := <-queue:
				_, _ = conn.Write([]byte{0})
			default:
			}
		}
	}()
	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		queue <- server
		return client, nil
	}
}

func TestClientsGetThroughAConnectionQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const processes, clients = 4, 15
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		broker := quotaBroker(ctx)
		var connected atomic.Int32
		var all sync.WaitGroup
		for range processes {
			o := Options{Dialer: broker, DialLimiter: new(DialLimiter)}
			for range clients {
				dial, err := o.dialer()
				require.NoError(t, err)
				all.Go(func() {
					for clock.Sleep(ctx, RetryBackoff) {
						if isAnswered(ctx, dial) {
							connected.Add(1)
							return
						}
					}
				})
			}
		}
		all.Wait()
		require.EqualValues(t, processes*clients, connected.Load())
	})
}

func isAnswered(ctx context.Context, dial dialFunc) bool {
	conn, err := dial(ctx, "tcp", "broker:9092")
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetReadDeadline(time.Now().Add(DefaultRequestTimeout))
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}

func TestRefusedDialsAreNoBusyLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
		dial, err := Options{Dialer: refuse}.dialer()
		require.NoError(t, err)
		began := time.Now()
		for range 500 {
			_, err := dial(t.Context(), "tcp", "localhost:9092")
			require.ErrorIs(t, err, syscall.ECONNREFUSED)
		}
		require.GreaterOrEqual(t, time.Since(began), time.Second)
	})
}
