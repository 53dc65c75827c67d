package ports

import (
	"context"
	"net"
	"os/exec"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPortIsFreeWhileOtherTestsStartProcesses(t *testing.T) {
	var starters sync.WaitGroup
	defer starters.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 4 {
		starters.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, "true").Run()
			}
		})
	}
	for range 500 {
		address, err := Address()
		require.NoError(t, err)
		l, err := net.Listen("tcp", address)
		require.NoError(t, err)
		require.NoError(t, l.Close())
	}
}

func TestAReservedPortRefusesConnectionsAndIsNotGivenOutAgain(t *testing.T) {
	seen := map[string]bool{}
	for range 400 { // without a reservation, two of so many are nearly always the same
		address, err := Address()
		require.NoError(t, err)
		require.NotContains(t, seen, address)
		seen[address] = true
		_, err = net.Dial("tcp", address)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	}
}
