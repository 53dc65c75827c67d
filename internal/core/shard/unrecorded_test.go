package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// A faulty worker claims the next run of the job a before it is dispatched, with a fence that no
// transaction of the shard can have given to that job.
func TestAClaimWithAForeignFenceDoesNotReplaceTheDispatch(t *testing.T) {
	for name, claim := range map[string]struct {
		job   string
		ahead int64
	}{
		"a fence far ahead":        {"a", 1_000_000},
		"the fence of another job": {"newer", 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newOneHost(t)
			w.def.Name, w.def.Schedule = "a", "10 1 * * *"
			w.apply()
			w.until(w.now.Add(time.Minute))
			w.def.Name, w.def.Schedule = "newer", "0 12 * * *"
			w.apply()
			before, _ := w.core.State("a")
			named, _ := w.core.State(claim.job)

			w.append(run.Event{
				Type: run.EventClaimed, Job: claim.job, Run: run.NewID("a", minute(70), ""), Attempt: 1,
				Fence: named.Fence + claim.ahead, By: "w2", Incarnation: 1, At: w.now,
			})
			w.until(minute(71))

			after, _ := w.core.State("a")
			require.Equal(t, before.Fence+1, after.Fence)
			require.Len(t, w.starts, 1)
		})
	}
}
