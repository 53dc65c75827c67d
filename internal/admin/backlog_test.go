package admin_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// pileUp gives the job greedy a run in each place. The ID of a run says what it is.
func (b *backends) pileUp() {
	b.t.Helper()
	b.define(hourly("greedy", "east"))
	active := func(id run.ID, state phase.Phase, trigger run.Trigger, attempt, minutesAgo int) jobstate.Active {
		return jobstate.Active{ID: id, Phase: state, Trigger: trigger, Attempt: attempt, Cluster: "east", Due: b.ago(minutesAgo), NotBefore: b.ago(minutesAgo)}
	}
	value, err := topic.EncodeState(jobstate.JobState{
		Job:      "greedy",
		Deferred: []jobstate.Deferred{{ID: "deferred", Due: b.ago(1), Trigger: run.TriggerSchedule}},
		Active: []jobstate.Active{
			active("ahead", phase.Claimed, run.TriggerSchedule, 1, -30),
			active("backfill", phase.Dispatched, run.TriggerBackfill, 1, 5),
			active("backoff", phase.Waiting, run.TriggerSchedule, 2, -30),
			active("caught-up", phase.Dispatched, run.TriggerCatchUp, 1, 5),
			active("claimed", phase.Claimed, run.TriggerSchedule, 1, 4),
			active("requested", phase.Dispatched, run.TriggerManual, 1, 3),
			active("started", phase.Running, run.TriggerSchedule, 1, 6),
		},
	})
	b.put(b.kafka.Topics.Names.State(), "greedy", value, err)
	for _, minutesAgo := range []int{4, -30} { // the claimed ones, for the history
		r := b.scheduled("greedy", minutesAgo)
		b.events(r, run.Event{Type: run.EventEnqueued, At: b.ago(5), NotBefore: r.Due}, run.Event{Type: run.EventClaimed, At: b.ago(5), By: "w1"})
	}
	b.readers()
}

func TestBacklogIsCancelledAndPaused(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, _ admin.Inspector, w admin.Writer) {
		b.pileUp()
		sent, err := w.CancelBacklog(t.Context(), "greedy", nil)
		require.NoError(t, err)
		var cancelled []run.ID
		for _, r := range b.requests("greedy") {
			require.Equal(t, run.RequestCancel, r.Type)
			cancelled = append(cancelled, r.Run)
		}
		require.ElementsMatch(t, []run.ID{"deferred", "backoff", "caught-up", "claimed", "requested"}, cancelled)
		require.Equal(t, run.ID("deferred"), cancelled[0], "the end of another run would dispatch it")
		require.Equal(t, 5, sent.Stopped)

		sent, err = w.Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: "greedy"})
		require.NoError(t, err)
		require.Equal(t, 3, sent.Stopped, "deferred, caught-up and claimed")

		_, err = w.CancelBacklog(t.Context(), "absent", nil)
		require.ErrorAs(t, err, new(*jobs.NotFoundError))
	})
}

func TestBacklogIsCancelledOnThePage(t *testing.T) {
	b := newBackends(t)
	b.pileUp()
	_, page := b.send(http.MethodGet, "/jobs/greedy", "")
	require.Contains(t, page, `value="cancel-backlog"`)
	_, page = b.send(http.MethodPost, "/act", "action=cancel-backlog&job=greedy")
	require.Contains(t, page, "Cancel the waiting runs of greedy?")
	require.Empty(t, b.requests("greedy"))
	b.send(http.MethodPost, "/act", "action=cancel-backlog&job=greedy&confirm=1")
	require.Len(t, b.requests("greedy"), 5)
}

func TestBacklogOfAQueueIncludesClaimedRuns(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, from admin.Inspector, _ admin.Writer) {
		b.pileUp()
		b.put(b.kafka.Topics.Names.Runs("east"), "unclaimed", []byte("{}"), nil)
		topics, err := from.ListTopics(t.Context())
		require.NoError(t, err)
		waiting := map[string]int64{}
		for _, one := range topics {
			if one.Waiting > 0 {
				waiting[one.Name] = one.Waiting
			}
		}
		require.Equal(t, map[string]int64{"belfry.runs.east": 2}, waiting)
	})
}
