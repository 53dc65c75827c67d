package jobs

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

func TestAnInterruptedApplySaysWhatToDo(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	s := cmdutil.NewSession("info", "text", io.Discard, &said)
	ctx, interrupt := context.WithCancel(t.Context())
	new(ApplyCmd).adviseIfInterrupted(ctx, s)()
	require.Empty(t, said.String())

	stop := new(ApplyCmd).adviseIfInterrupted(ctx, s)
	interrupt()
	stop()
	require.Equal(t, 1, strings.Count(said.String(), "Run the same command again"))
}
