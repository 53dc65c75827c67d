package history

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestTheRunsOfADeletedJobAreListedButDoNotCountForItsSuccessor(t *testing.T) {
	for _, stateComesFirst := range []bool{false, true} {
		d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
		createdAt := day().Add(time.Hour)
		appliedJob(t, d, job.Job{Name: "load", Cluster: "c1", Action: job.Action{Command: []string{"x"}}}, createdAt)
		end := func(due time.Time, fence int64, state run.State) {
			value, err := topic.EncodeEvent(run.Event{
				Type: run.EventEnqueued, Job: "load", Run: run.NewID("load", due, ""), Due: due, Cluster: "c1", Attempt: 1, Fence: fence, At: due,
			})
			foldIn(t, d, "belfry.events", "load", value, err)
			value, err = topic.EncodeEvent(run.Event{
				Type: run.EventEnded, Job: "load", Run: run.NewID("load", due, ""), Due: due, Cluster: "c1", Attempt: 1, Fence: fence, State: state, At: due.Add(2 * time.Hour),
			})
			foldIn(t, d, "belfry.events", "load", value, err)
		}
		create := func() {
			value, err := topic.EncodeState(jobstate.JobState{Job: "load", Created: run.Creation{Fence: 2, At: createdAt}})
			foldIn(t, d, "belfry.state", "load", value, err)
		}
		failures := func() int {
			row, err := d.JobRow(t.Context(), "load", day())
			require.NoError(t, err)
			return row.FailuresInRow
		}

		if stateComesFirst {
			create()
		}
		end(day(), 1, run.StateSucceeded)
		end(day().Add(time.Minute), 2, run.StateDead)
		create()
		require.Zero(t, failures())
		end(createdAt, 3, run.StateDead)
		require.Equal(t, 1, failures())

		list, err := d.Runs(t.Context(), runs.Filter{Since: day(), Limit: 10})
		require.NoError(t, err)
		orphaned := map[time.Duration]bool{}
		for _, r := range list.Runs {
			orphaned[r.Due.Sub(day())] = r.Orphaned
		}
		require.Equal(t, map[time.Duration]bool{0: true, time.Minute: true, time.Hour: false}, orphaned)
	}
}
