package output

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestTheEndOfTheOutputIsWaitedForWithinReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o collector
		begin := time.Now()
		time.AfterFunc(closingWait/4, func() { o.close(1) }) // an earlier attempt
		time.AfterFunc(closingWait/2, func() { o.close(2) })
		require.NoError(t, o.await(2, nil, closingWait))
		require.Equal(t, closingWait/2, time.Since(begin))

		begin = time.Now()
		require.NoError(t, o.await(2, nil, closingWait), "closed already")
		require.Zero(t, time.Since(begin))
		require.NoError(t, o.await(3, nil, closingWait), "a lost worker closes nothing")
		require.Equal(t, closingWait, time.Since(begin))
	})
}

func TestOutputThatAWorkerReportedIsWaitedForLonger(t *testing.T) {
	end := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	wrote := &ledger.Run{EndedAt: end, Attempts: []ledger.Attempt{{Outcome: &run.Outcome{OutputBytes: 6}}}}
	lost := &ledger.Run{EndedAt: end, Attempts: []ledger.Attempt{{}}}

	require.Equal(t, outputLag, Patience(wrote, end))
	require.Equal(t, outputLag, Patience(wrote, end.Add(-time.Hour)), "this machine's clock is behind")
	require.Equal(t, closingWait, Patience(wrote, end.Add(time.Hour)), "the output may have expired")
	require.Equal(t, closingWait, Patience(lost, end))
}
