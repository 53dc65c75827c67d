package notify

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestExcerptsSayWhatTheyOmit(t *testing.T) {
	o := &run.Outcome{State: run.StateFailed, Tail: "one\ntwo\n", OutputBytes: 8}
	require.Equal(t, "one\ntwo", outputOf(o))
	o.OutputBytes = 1 << 20
	require.Equal(t, omitted+"two", outputOf(o))
	require.Equal(t, omitted+"end", tailOf(strings.Repeat("line\n", 100)+"end", len(omitted)+5))
}
