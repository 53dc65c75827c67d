package lock_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestPermitsGoInOrderAndNeverTooMany lets jobs with different numbers of permits add and drop tickets.
func TestPermitsGoInOrderAndNeverTooMany(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q, granted lock.Queue
		var fence, newest int64
		listed := map[string][]run.Ticket{}
		for n := range int64(40) {
			job := rapid.SampledFrom([]string{"a", "bb", "ccc"}).Draw(t, "job")
			if i := rapid.IntRange(0, 4).Draw(t, "dropped"); i < len(listed[job]) {
				listed[job] = slices.Delete(listed[job], i, i+1)
			} else {
				listed[job] = append(listed[job], run.Ticket{Number: n + 1, Since: time.Unix(n, 0), Permits: len(job)})
			}
			q, granted = q.Replace(job, listed[job]).Grant(fence)
			require.Len(t, q.Of(job), len(listed[job]))
			for _, g := range granted {
				require.Greater(t, g.Number, newest, "out of order, or granted twice")
				require.Equal(t, fence+1, g.Fence)
				fence, newest = g.Fence, g.Number
			}
			held := len(q.Holders())
			require.False(t, slices.ContainsFunc(q[:held], func(h run.Ticket) bool { return h.Permits < held }), "too many holders")
			require.True(t, held == len(q) || slices.ContainsFunc(q[:held+1], func(h run.Ticket) bool { return h.Permits <= held }), "a permit is free")
		}
	})
}

func TestAFullQueueKeepsItsHolderAndTheEarliest(t *testing.T) {
	q, _ := lock.Queue{}.Replace("holder", []run.Ticket{{Since: time.Unix(9000, 0), Permits: 1}}).Grant(0)
	var many []run.Ticket
	for n := range int64(lock.MaxTickets) {
		many = append(many, run.Ticket{Number: n, Since: time.Unix(n, 0), Permits: 1})
	}
	q = q.Replace("many", many)
	require.Len(t, q, lock.MaxTickets)
	require.Equal(t, []string{"holder"}, q.Holders().Jobs())
	require.EqualValues(t, lock.MaxTickets-2, q[len(q)-1].Number)
}
