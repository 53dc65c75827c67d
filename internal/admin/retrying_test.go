package admin_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// retries writes a job whose first attempt has failed, and whose second has come as far as a phase.
func (b *backends) retries(name, output string, p phase.Phase) runs.Ref {
	b.t.Helper()
	b.define(hourly(name, "east"))
	r, next := b.scheduled(name, 5), b.ago(-1)
	failed := &run.Outcome{State: run.StateFailed, ExitCode: 3, StartedAt: r.Due, EndedAt: r.Due, Tail: output}
	b.events(r, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule}, run.Event{Type: run.EventFinished, By: "w1", Outcome: failed},
		run.Event{Type: run.EventRetrying, Outcome: failed, NotBefore: next})
	for _, kind := range map[phase.Phase][]run.EventType{phase.Dispatched: {run.EventEnqueued}, phase.Running: {run.EventEnqueued, run.EventStarting}}[p] {
		value, err := topic.EncodeEvent(run.Event{Type: kind, Job: name, Run: r.ID, Due: r.Due, Cluster: "east", Attempt: 2, Fence: 2, At: b.now, NotBefore: next})
		b.put(b.kafka.Topics.Names.Events(), name, value, err)
	}
	active := jobstate.Active{ID: r.ID, Due: r.Due, Trigger: run.TriggerSchedule, Cluster: "east", Attempt: 2, Fence: 2, Phase: p, NotBefore: next}
	value, err := topic.EncodeState(jobstate.JobState{Job: name, Through: b.now, Active: []jobstate.Active{active}})
	b.put(b.kafka.Topics.Names.State(), name, value, err)
	return r
}

func TestReadersAgreeOnRetries(t *testing.T) {
	b := newBackends(t)
	commonError := func(retrying int) string {
		return answer(b, func(r admin.Reader) (*runs.RetryError, error) {
			s, err := r.Status(t.Context())
			require.Equal(t, retrying, s.Counts.Retrying)
			return s.RetryError, err
		}).Text()
	}
	b.retries("a", "disk full", phase.Backoff)
	b.retries("b", "refused", phase.Dispatched)
	b.retries("c", "refused", phase.Running)
	require.Equal(t, "Most common error (2 of 2 jobs checked, such as a): exit code 3", commonError(2))
	for i := range runs.MaxRetrySample {
		b.retries(fmt.Sprint("d", i), "refused", phase.Backoff)
	}
	require.Equal(t, "Most common error (99 of 100 jobs checked, such as b): refused (last output; exit code 3)", commonError(102))

	level, sentence := (&status.Counts{Jobs: 200, Retrying: 200}).Summary(false)
	require.Equal(t, status.LevelOK, level)
	require.Equal(t, "200 jobs are waiting for a retry.", sentence)
}

func TestPagesCountOnlyRunsThatAreDue(t *testing.T) {
	b := newBackends(t)
	retry := b.retries("again", "refused", phase.Dispatched)
	b.define(hourly("ahead", "east"))
	b.events(b.scheduled("ahead", -1), run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule, At: b.now, NotBefore: b.ago(-1)})
	b.readers()
	page := func(path string) string {
		code, text := b.send(http.MethodGet, path, "")
		require.Equal(t, http.StatusOK, code)
		return text
	}
	require.Regexp(t, `(?s)failed: refused.*Retrying</span><span class="v warn">1<.*Not started</span><span class="v">1<`, page("/"))
	require.Contains(t, page("/api/v1/overview"), `"queued":2`)
	require.Contains(t, page("/jobs/again"), "and 1 not started")
	require.NotContains(t, page("/jobs/ahead"), "and 1 not started")
	require.NotContains(t, page("/jobs/ahead"), "Duration of the last")
	require.Contains(t, page("/jobs/ahead"), ">scheduled<")
	require.NotContains(t, page("/runs/"+string(retry.ID)), ">scheduled<")
}
