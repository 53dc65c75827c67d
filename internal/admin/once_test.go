package admin_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestLostRunCanBeCancelledWhileItsCommandIsListed(t *testing.T) {
	b := newBackends(t)
	j := hourly("a", "east")
	j.Overlap = job.OverlapSkip
	b.define(j)
	failed, lost := b.died("a", 120), b.died("a", 60)
	value, err := topic.EncodeState(jobstate.JobState{Job: "a", LostCommands: []jobstate.LostCommand{
		{ID: lost.ID, Fence: 1, Due: lost.Due, Cluster: "east", Holder: "w1", Incarnation: 1, LostAt: lost.Due, Running: true},
	}})
	b.put(b.kafka.Topics.Names.State(), "a", value, err)

	statuses := answer(b, func(r admin.Reader) ([]jobs.JobStatus, error) { return r.Jobs(t.Context(), jobs.Filter{}) })
	short := string(lost.ID[:8])
	require.Equal(t, []string{
		"run " + short + " was lost, but its command is still running on worker w1. Later runs that would overlap it wait, or are skipped. " +
			`"belfry cancel ` + short + `" stops it`,
	}, statuses[0].LostCommandNotes())
	problems := answer(b, func(r admin.Reader) ([]status.Problem, error) {
		summary, err := r.Status(t.Context())
		return summary.Problems, err
	})
	require.Equal(t, "run "+short+" of a was lost, but its command is still running on worker w1", problems[len(problems)-1].Problem)

	_, page := b.send(http.MethodGet, "/runs/"+string(lost.ID), "")
	require.Contains(t, page, `value="cancel"`)
	_, page = b.send(http.MethodGet, "/runs/"+string(failed.ID), "")
	require.NotContains(t, page, `value="cancel"`)

	_, err = b.client.Writer().Cancel(t.Context(), failed, nil)
	require.ErrorContains(t, err, "has already ended")
	_, err = b.client.Writer().Cancel(t.Context(), lost, nil)
	require.NoError(t, err)
	requests := b.requests("a")
	require.Len(t, requests, 1)
	require.Equal(t, lost.ID, requests[0].Run)
}

func TestStatusAndPageNameDoubleStart(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	twice, once := b.scheduled("a", 60), b.scheduled("a", 120)
	for r, worker := range map[runs.Ref]string{twice: "new", once: "old"} {
		b.events(r, run.Event{Type: run.EventEnqueued}, run.Event{Type: run.EventStarting, By: worker},
			run.Event{Type: run.EventLate, Reason: "starting by old"})
	}
	value, err := topic.EncodeHeartbeat(member.Heartbeat{
		ID: "s", Role: member.RoleScheduler, Incarnation: 1, Seq: 1, At: b.now,
		LateStarts: []member.LateStart{{Job: "a", Run: twice.ID, Due: twice.Due}, {Job: "a", Run: once.ID, Due: once.Due}},
	})
	b.put(b.kafka.Topics.Names.Members(), "s", value, err)

	const text = "attempt 1 may have started twice, on workers new and old"
	for name, reader := range b.readers() {
		status, err := reader.Status(t.Context())
		require.NoError(t, err)
		require.Contains(t, status.Sentence, "A run may have started twice", name)
		require.Equal(t, "run "+string(twice.ID[:8])+" of a: "+text, status.Problems[len(status.Problems)-1].Problem, name)
	}
	_, page := b.send(http.MethodGet, "/runs/"+string(twice.ID), "")
	require.Contains(t, page, text)
}

func TestClientWaitsOnceForTheRecallsOfManyChanges(t *testing.T) {
	t.Parallel()
	b := newBackends(t)
	for _, name := range []string{"a", "b", "idle"} {
		b.define(hourly(name, "east"))
	}
	for _, name := range []string{"a", "b"} {
		b.events(b.scheduled(name, -1), run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule, At: b.now})
	}
	b.readers()

	ctx, pending := t.Context(), &recalls.Set{}
	for _, name := range []string{"a", "idle"} {
		_, err := b.client.Writer().Adjust(ctx, adjustments.Request{Verb: adjustments.Pause, Job: name, SendOptions: requests.SendOptions{Recalls: pending}})
		require.NoError(t, err)
	}
	require.NoError(t, b.client.Writer().DeleteJob(ctx, "b", edits.AnyVersion, pending))
	warnings := pending.Warnings(t.Context())
	require.Len(t, warnings, 2)
	require.Contains(t, warnings[0], " of a may still start, because the pause ")
	require.Contains(t, warnings[1], " of b may still start, because the deletion ")
}
