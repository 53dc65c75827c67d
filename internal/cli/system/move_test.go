package system

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestAnInterruptedMoveExitsWith130(t *testing.T) {
	t.Parallel()
	move := MoveCmd{Dir: t.TempDir()}
	move.Brokers = []string{site.FreeAddress(t)}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()

	err := move.Run(ctx, cmdutil.NewSession("info", "text", io.Discard, io.Discard))
	require.ErrorContains(t, err, "the move was interrupted")
	require.Equal(t, 130, cmdutil.ExitCode(err))
}
