package timer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// drawLog returns requests and markers of three producers, of which the first has no transactions. It
// also returns the offsets of the requests that a committed read gives.
func drawLog(t *rapid.T) (log []timer.Record, committed map[int64]bool) {
	committed = map[int64]bool{}
	open := map[int64][]int64{}
	for offset := range int64(rapid.IntRange(1, 40).Draw(t, "records")) {
		r := timer.Record{Offset: offset, Producer: rapid.Int64Range(0, 2).Draw(t, "producer")}
		if r.Producer > 0 {
			r.Kind = rapid.SampledFrom([]timer.Kind{timer.Transactional, timer.Transactional, timer.Commit, timer.Abort}).Draw(t, "kind")
		}
		if r.Kind == timer.Plain || r.Kind == timer.Transactional {
			r.Request, open[r.Producer] = run.TimerRequest{Key: rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "key")}, append(open[r.Producer], offset)
		}
		if log = append(log, r); r.Kind != timer.Transactional {
			for _, at := range open[r.Producer] {
				committed[at] = r.Kind != timer.Abort
			}
			delete(open, r.Producer)
		}
	}
	return log, committed
}

// TestInboxAgreesWithACommittedRead changes the owner at any point.
func TestInboxAgreesWithACommittedRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log, committed := drawLog(t)
		in, next, last := timer.NewInbox(nil), int64(0), map[string]int64{}
		for steps := 0; int(next) < len(log) || !in.Empty(); steps++ {
			switch n := rapid.IntRange(0, 5).Draw(t, "step"); {
			case n == 5 && steps < 100:
				next, in = in.Cursor()[0].From, timer.NewInbox(in.Cursor())
			case int(next) < len(log) && (n < 3 || in.Empty()):
				in.Add(new(log[next]), time.Time{})
				next++
				in.Read(0, next)
			default:
				r := in.Pop()
				require.True(t, committed[r.Offset], "it was not committed")
				require.GreaterOrEqual(t, r.Offset, last[r.Request.Key], "twice, or out of order")
				last[r.Request.Key] = r.Offset + 1
			}
		}
		want := map[string]int64{}
		for _, r := range log {
			if committed[r.Offset] {
				want[r.Request.Key] = r.Offset + 1
			}
		}
		require.Equal(t, want, last)
	})
}

func TestATransactionWithoutRoomIsRefusedAloud(t *testing.T) {
	in, large := timer.NewInbox(nil), make([]byte, timer.MaxOpenBytes/16)
	for offset := range int64(20) {
		in.Add(&timer.Record{Kind: timer.Transactional, Offset: offset, Letter: run.DeadLetter{Value: large}}, time.Time{})
	}
	in.Add(&timer.Record{Kind: timer.Commit, Offset: 20}, time.Time{})
	for range 8 {
		require.Empty(t, in.Pop().Letter.Reason)
	}
	require.Contains(t, in.Pop().Letter.Reason, "the rest of its transaction were refused")
	require.True(t, in.Empty())
}
