package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const movedJobs = "jobs: [{name: asked, timers: {}, command: x}, {name: other, command: x}]"

// busyKafka returns an installation with a timer, a paused job and a run that waits for a worker.
func busyKafka(t *testing.T) (topics *scan.Topics, stop func()) {
	t.Helper()
	_, topics = newKafka(t)
	createTimerTopics(t, topics)
	applyJobs(t, topics, movedJobs)
	_, errRun := writerOn(topics).Trigger(t.Context(), "asked", requests.RunOptions{})
	_, errPause := writerOn(topics).Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: "other"})
	require.NoError(t, errors.Join(errRun, errPause))
	setTimer(t, topics, "first", time.Hour)
	stop = schedule(t, topics)
	awaitTimer(t, topics, "first")
	return topics, stop
}

func valuesIn(t *testing.T, topics *scan.Topics, name string) (values []string) {
	t.Helper()
	require.NoError(t, fetch.ReadAll(t.Context(), topics.Kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		values = append(values, string(r.Value))
		return nil
	}))
	return values
}

func TestMoveBetweenKafkasAndBack(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	east, _ := busyKafka(t)
	c, west := newKafka(t)
	waiting := stateOf(t, east).Active[0].ID
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c.ControlKey(kmsg.DeleteTopics.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		interrupt()
		return nil, kerr.NetworkException, true
	})
	_, err := recovery.MoveKafka(ctx, east, west, time.Minute, nil)
	require.ErrorContains(t, err, "Run this command again")
	require.True(t, isPassive(t, east) && isPassive(t, west))
	_, third := newKafka(t)
	_, err = recovery.MoveKafka(t.Context(), east, third, time.Minute, nil)
	require.ErrorContains(t, err, "already moved to another Kafka")

	setTimer(t, east, "late", time.Hour)
	done, err := recovery.MoveKafka(t.Context(), east, west, time.Minute, nil)
	require.NoError(t, err)
	require.Equal(t, 1, done.TimerRequests)
	stored, err := states.Read(t.Context(), west, "")
	require.NoError(t, err)
	require.True(t, stored.Jobs["other"].Paused)
	require.NoError(t, writerOn(west).DeleteJob(t.Context(), "other", edits.AnyVersion, nil))
	stop := schedule(t, west)
	awaitTimer(t, west, "late")
	stop()

	for _, way := range [][2]*scan.Topics{{west, east}, {east, west}} {
		from, to := way[0], way[1]
		before := stateOf(t, from)
		_, err = recovery.MoveKafka(t.Context(), from, to, time.Minute, nil)
		require.NoError(t, err)
		require.True(t, isPassive(t, from) && !isPassive(t, to))
		after := stateOf(t, to)
		require.Greater(t, after.Fence, before.Fence)
		require.False(t, after.Paused)
		require.NotNil(t, after.Find(waiting))
		all, err := direct.NewReader(to).Timers(t.Context(), timers.Filter{Job: "asked"})
		require.NoError(t, err)
		require.Equal(t, 2, all.Total)
		_, err = direct.NewReader(to).Job(t.Context(), "other")
		require.ErrorAs(t, err, new(*jobs.NotFoundError))
		for _, name := range []string{to.Names.Events(), to.Names.Commands(), to.Names.Audit()} {
			require.Equal(t, valuesIn(t, from, name), valuesIn(t, to, name), name)
		}
	}

	// A recovery must not repeat the requests from before a move: their timers may have been cancelled elsewhere.
	setTimer(t, west, "unapplied", time.Hour)
	mirror := recovery.Mirror{Kafka: west.Kafka, Names: west.Names, Shards: west.Shards, Topics: []string{west.Names.Timers(), west.Names.TimerState()}}
	requests, err := mirror.TimerRequests(t.Context())
	require.NoError(t, err)
	require.Len(t, requests, 1)
	require.Contains(t, string(requests[0].Value), "unapplied")
}

func TestMoveGivesUpIfARunStaysHeld(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	_, east := newKafka(t)
	_, west := newKafka(t)
	now := time.Now().UTC()
	putJob(t, east, jobstate.Active{
		ID: run.NewID("asked", now, "1"), Due: now, NotBefore: now, Trigger: run.TriggerManual, Attempt: 1, Fence: 1,
		Phase: phase.Claimed, Cluster: "cluster-a", Holder: "w",
	})
	_, err := recovery.MoveKafka(t.Context(), east, west, 0, nil)
	require.ErrorIs(t, err, export.ErrHeld)
	require.True(t, !isPassive(t, east) && isPassive(t, west))
}

// mirrorOf copies topics as MirrorMaker does: under other names, and without transactions. The topic behind stays empty.
func mirrorOf(t *testing.T, from, on *scan.Topics, behind string) *scan.Topics {
	t.Helper()
	mirror := &scan.Topics{Kafka: on.Kafka, Client: on.Client, Names: topic.Names{Prefix: "east." + from.Names.Prefix}}
	made, err := mirror.Admin().EnsureTopics(t.Context(), []string{"cluster-a"}, 1, topicadmin.EnsureOptions{Timers: true})
	require.NoError(t, err)
	for _, name := range slices.DeleteFunc(made, func(name string) bool { return name == mirror.Names.Prefix+behind }) {
		require.NoError(t, fetch.ReadAll(t.Context(), from.Kafka, strings.TrimPrefix(name, "east."), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			return on.Client.ProduceSync(t.Context(), &kgo.Record{
				Topic: name, Partition: r.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp,
			}).FirstErr()
		}))
	}
	return mirror
}

func TestRecoverFromACopy(t *testing.T) {
	t.Parallel()
	east, stop := busyKafka(t)
	stop()
	setTimer(t, east, "due", 0)
	waiting := stateOf(t, east).Active[0].ID
	for _, behind := range []string{"nothing", "events", "timer-state", "commands"} {
		t.Run(behind+" behind", func(t *testing.T) {
			t.Parallel()
			_, west := newKafka(t)
			mirror := mirrorOf(t, east, west, behind)
			require.ErrorIs(t, app.Scheduler(t.Context(), app.SchedulerOptions{Process: nodeOn(mirror, "s")}), owner.ErrCopy)
			require.ErrorIs(t, app.Worker(t.Context(), app.WorkerOptions{Process: nodeOn(mirror, "w"), Cluster: "cluster-a"}), owner.ErrCopy)
			_, err := recovery.MoveKafka(t.Context(), mirror, west, 0, nil)
			require.ErrorIs(t, err, owner.ErrCopy)

			lost := time.Now()
			done, err := recovery.Recover(t.Context(), mirror, west)
			require.NoError(t, err)
			require.Len(t, done.Cancelled, 1)
			require.Equal(t, waiting, done.Cancelled[0].Run)
			require.Equal(t, []recovery.DoubtfulTimer{{Job: "asked", Key: "due"}}, done.DoubtfulTimers)
			stored, err := states.Read(t.Context(), west, "")
			require.NoError(t, err)
			require.True(t, stored.Jobs["other"].Paused)
			require.False(t, stored.Gaps[0].At(lost).NothingRan)
			require.Equal(t, run.ReasonRestored, stored.Gaps[0].At(done.At.Truncate(time.Millisecond)).Reason)
			schedule(t, west)
			awaitTimer(t, west, "first")
			site.Await(t, 2*time.Minute, "the timer's dead letter", func() bool {
				return strings.Contains(fmt.Sprint(valuesIn(t, west, west.Names.DeadOf("cluster-a"))), run.ReasonMayHaveFired)
			})
			if behind == "nothing" {
				again, err := recovery.Recover(t.Context(), mirror, west)
				require.NoError(t, err)
				require.True(t, again.Earlier)
				require.Equal(t, done.ResetReport, again.ResetReport)
			}
		})
	}
}

func TestRecoverNamesAMissingRight(t *testing.T) {
	t.Parallel()
	c, west := newKafka(t)
	mirror := &scan.Topics{Kafka: west.Kafka, Client: west.Client, Names: topic.Names{Prefix: "east."}}
	c.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		refusal := &kmsg.MetadataResponse{Version: r.GetVersion(), Brokers: []kmsg.MetadataResponseBroker{{NodeID: 0}}}
		if describe, ok := r.(*kmsg.MetadataRequest); ok {
			for _, asked := range describe.Topics {
				refusal.Topics = append(refusal.Topics, kmsg.MetadataResponseTopic{Topic: asked.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code})
			}
		}
		return refusal, nil, len(refusal.Topics) > 0
	})
	_, err := recovery.Recover(t.Context(), mirror, west)
	require.ErrorContains(t, err, "belfry acls admin --prefix east. ")
}

func TestResetKeepsTheLastResults(t *testing.T) {
	t.Parallel()
	_, topics := newKafka(t)
	putJob(t, topics)
	for i, end := range []run.Event{
		{Type: run.EventFinished, Outcome: &run.Outcome{State: run.StateSucceeded}},
		{Type: run.EventEnded, State: run.StateDead, Step: 3},
	} {
		due := time.Now().Add(time.Duration(i) * time.Second).UTC()
		for _, ev := range []run.Event{{Type: run.EventEnqueued, Step: int64(i + 1)}, end} {
			ev.Job, ev.Run, ev.Due, ev.At, ev.Attempt, ev.Fence = "asked", run.NewID("asked", due, ""), due, due, 1, 1
			value, err := topic.EncodeEvent(ev)
			require.NoError(t, err)
			send(t, topics, topics.Names.Events(), string(value))
		}
	}
	o := recovery.ResetOptions{Kafka: topics.Kafka, Names: topics.Names, Cause: recovery.CauseRestored, Now: time.Now()}
	require.NoError(t, recovery.Reset(t.Context(), o, &recovery.ResetReport{}))
	recent := stateOf(t, topics).Recent
	require.Len(t, recent, 2)
	require.Equal(t, []run.State{run.StateSucceeded, run.StateDead}, []run.State{recent[0].State, recent[1].State})
}

func TestResetJudgesOnlyTheLastRecordOfAKey(t *testing.T) {
	t.Parallel()
	_, topics := newKafka(t)
	putJob(t, topics)
	store := func(value []byte) {
		r := &kgo.Record{Topic: topics.Names.State(), Partition: topic.Partition("asked", topics.Shards), Key: []byte("asked"), Value: value}
		require.NoError(t, topics.Client.ProduceSync(t.Context(), r).FirstErr())
	}
	readable, err := topic.EncodeState(stateOf(t, topics))
	require.NoError(t, err)
	o := recovery.ResetOptions{Kafka: topics.Kafka, Names: topics.Names, Cause: recovery.CauseRestored, Now: time.Now()}

	store([]byte(`{"v":999,"job":"asked"}`))
	require.ErrorIs(t, recovery.Reset(t.Context(), o, &recovery.ResetReport{}), topic.ErrVersion)
	store(readable)
	require.NoError(t, recovery.Reset(t.Context(), o, &recovery.ResetReport{}))
}

func TestActivationRaisesFencesAndLeavesAGap(t *testing.T) {
	t.Parallel()
	_, topics := newKafka(t)
	putJob(t, topics)
	require.NoError(t, topics.Admin().SetPassive(t.Context(), true))
	away := time.Now()
	require.NoError(t, recovery.Activate(t.Context(), topics, func(text string) { require.Fail(t, text) }))
	stored, err := states.Read(t.Context(), topics, "")
	require.NoError(t, err)
	require.Greater(t, stored.Jobs["asked"].Fence, away.UnixMicro())
	require.Equal(t, run.ReasonMoved, stored.Gaps[0].At(away.Truncate(time.Millisecond)).Reason)
}

func TestNoDueTimeOfAMoveIsMissed(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	_, east := newKafka(t)
	_, west := newKafka(t)
	applyJobs(t, east, `{locks: {db: 1}, jobs: [{name: asked, schedule: "@every 1s", lock: db, catch_up: {policy: none}, command: x}]}`)
	j, err := direct.NewReader(east).Job(t.Context(), "asked")
	require.NoError(t, err)
	const behind = 40 // seconds
	stopped := jobstate.JobState{Job: "asked", Version: j.Job.Version(), Through: time.Now().Add(-behind * time.Second).UTC()}
	require.NoError(t, recovery.Import(t.Context(), recovery.ImportOptions{Kafka: east.Kafka, Names: east.Names, Shards: 1}, nil, []jobstate.JobState{stopped}))
	_, err = recovery.MoveKafka(t.Context(), east, west, time.Minute, nil)
	require.NoError(t, err)
	moved := time.Now()
	schedule(t, west)
	site.Await(t, 2*time.Minute, "a decision", func() bool { return stateOf(t, west).Through.After(moved) })
	require.NotContains(t, fmt.Sprint(valuesIn(t, west, west.Names.Events())), run.ReasonMissed)
	require.Greater(t, len(health.Unfinished(new(stateOf(t, west)))), behind)
}
