package recovery_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func readCopy(t *testing.T, copied *scan.Topics) *recovery.Mirror {
	t.Helper()
	listed, err := kadm.NewClient(copied.Client).ListTopics(t.Context())
	require.NoError(t, err)
	return &recovery.Mirror{Kafka: copied.Kafka, Names: copied.Names, Shards: 1, Topics: listed.Names()}
}

func TestRecoverRevivesNoRefusedOrDeletedTimer(t *testing.T) {
	t.Parallel()
	const file = "jobs: [{name: asked, timers: {max_pending: 1}, command: x}]"
	_, east := newKafka(t)
	createTimerTopics(t, east)
	applyJobs(t, east, file)
	stop := schedule(t, east)
	awaitLetters := func(n int) {
		site.Await(t, 2*time.Minute, "a dead letter", func() bool { return len(valuesIn(t, east, east.Names.Dead())) == n })
	}
	setTimer(t, east, "deleted", time.Hour)
	awaitTimer(t, east, "deleted")
	require.NoError(t, writerOn(east).DeleteJob(t.Context(), "asked", edits.AnyVersion, nil))
	awaitLetters(1)
	setTimer(t, east, "refused", time.Hour)
	awaitLetters(2)
	stop()
	applyJobs(t, east, file)
	setTimer(t, east, "unapplied", time.Hour)
	requests, err := readCopy(t, east).TimerRequests(t.Context())
	require.NoError(t, err)
	require.Len(t, requests, 1)
	require.Contains(t, string(requests[0].Value), "unapplied")
}

// A move writes the runs of a state by due time, and a scheduler by ID.
func TestRecoverAfterAMoveCancelsNoSuccess(t *testing.T) {
	t.Parallel()
	_, east := newKafka(t)
	var runs []jobstate.Active
	for i := range 20 {
		due := time.Date(2026, 1, 1, i, 0, 0, 0, time.UTC)
		runs = append(runs, jobstate.Active{
			ID: run.NewID("asked", due, ""), Due: due, NotBefore: due, Trigger: run.TriggerSchedule, Attempt: 1, Fence: 1, Phase: phase.Dispatched, Cluster: "cluster-a",
		})
	}
	putJob(t, east, runs...)
	for _, a := range runs[1:] {
		ev := export.EventOn("asked", &a)
		ev.Type, ev.At, ev.Outcome = run.EventFinished, a.Due, &run.Outcome{State: run.StateSucceeded}
		value, err := topic.EncodeEvent(ev)
		require.NoError(t, err)
		send(t, east, east.Names.Events(), string(value))
	}
	report, err := readCopy(t, east).Recover(t.Context(), nil, time.Now())
	require.NoError(t, err)
	require.Equal(t, []recovery.CancelledRun{{Job: "asked", Run: runs[0].ID, Due: runs[0].Due}}, report.Cancelled)
}

func TestMoveDoesNotWaitForADeadWorker(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	_, east := newKafka(t)
	_, west := newKafka(t)
	now := time.Now().UTC()
	putJob(t, east, jobstate.Active{
		ID: run.NewID("asked", now, "1"), Due: now, NotBefore: now, Trigger: run.TriggerManual, Attempt: 1, Fence: 1,
		Phase: phase.Claimed, Cluster: "cluster-a", Holder: "w",
	})
	_, err := recovery.MoveKafka(t.Context(), east, west, 2*time.Minute, nil)
	require.ErrorContains(t, err, "w has died")
	require.False(t, isPassive(t, east))
}
