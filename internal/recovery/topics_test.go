package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func nodeOn(topics *scan.Topics, name string) process.Options {
	return process.Options{Name: name, Kafka: topics.Kafka, Names: topics.Names, Wait: time.Minute, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)}
}

// schedule runs a scheduler that may not create topics, until stop is called or its Kafka is marked passive.
func schedule(t *testing.T, topics *scan.Topics) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- app.Scheduler(ctx, app.SchedulerOptions{Process: nodeOn(topics, "s"), Lead: time.Second})
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; !errors.Is(err, process.ErrPassive) {
			require.NoError(t, err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func writerOn(topics *scan.Topics) admin.Writer {
	return direct.NewWriters(direct.WriterOptions{Topics: topics}).As(access.Principal{Name: "ann", Role: access.Admin, Via: access.CLI})
}

func applyJobs(t *testing.T, topics *scan.Topics, file string) {
	t.Helper()
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(file)}})
	require.NoError(t, err)
	_, err = writerOn(topics).Apply(t.Context(), edits.JobSet{Jobs: set.Jobs}, false)
	require.NoError(t, err)
}

func createTimerTopics(t *testing.T, topics *scan.Topics) {
	t.Helper()
	_, err := topics.Admin().EnsureTopics(t.Context(), nil, 0, topicadmin.EnsureOptions{Timers: true})
	require.NoError(t, err)
}

// send writes a record about the job "asked" with a new client, which knows no deleted topic.
func send(t *testing.T, topics *scan.Topics, name, value string) {
	t.Helper()
	cl, err := topics.Kafka.Client()
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: name, Key: []byte("asked"), Value: []byte(value)}).FirstErr())
}

func setTimer(t *testing.T, topics *scan.Topics, key string, in time.Duration) {
	t.Helper()
	send(t, topics, topics.Names.Timers(), fmt.Sprintf(`{"job":"asked","type":"set","key":%q,"at":%q}`, key, time.Now().Add(in).Format(time.RFC3339)))
}

func awaitTimer(t *testing.T, topics *scan.Topics, key string) {
	t.Helper()
	site.Await(t, 2*time.Minute, "timer "+key, func() bool {
		_, err := timers.Find(t.Context(), direct.NewReader(topics), "asked", key)
		return err == nil
	})
}

func TestMissingTimerTopicsAreReported(t *testing.T) {
	t.Parallel()
	_, topics := newKafka(t)
	applyJobs(t, topics, "jobs: [{name: asked, timers: {}, command: x}]")
	schedule(t, topics)
	reported := func() bool {
		summary, err := direct.NewReader(topics).Status(t.Context())
		require.NoError(t, err)
		return slices.ContainsFunc(summary.Problems, func(p status.Problem) bool { return p.Check == "timers" })
	}
	site.Await(t, 2*time.Minute, "the problem", reported)
	later := requests.RunOptions{At: time.Now().Add(time.Hour)}
	_, err := writerOn(topics).Trigger(t.Context(), "asked", later)
	require.ErrorContains(t, err, "belfry topics create --timers")

	createTimerTopics(t, topics)
	sent, err := writerOn(topics).Trigger(t.Context(), "asked", later)
	require.NoError(t, err)
	awaitTimer(t, topics, sent.Timer.Key)
	site.Await(t, 2*time.Minute, "the end of the problem", func() bool { return !reported() })
}

func TestRecreatedTopicsAreReadFromTheirStart(t *testing.T) {
	t.Parallel()
	for _, stopped := range []bool{true, false} {
		t.Run(fmt.Sprint("stopped=", stopped), func(t *testing.T) {
			t.Parallel()
			_, topics := newKafka(t)
			createTimerTopics(t, topics)
			applyJobs(t, topics, "jobs: [{name: asked, timers: {}, command: x}]")
			setTimer(t, topics, "before", time.Hour)
			send(t, topics, topics.Names.Commands(), `{"v":1,"type":"resume","job":"asked","id":"1"}`)
			stop := schedule(t, topics)
			if awaitTimer(t, topics, "before"); stopped {
				stop()
			}
			_, err := kadm.NewClient(topics.Client).DeleteTopics(t.Context(), topics.Names.Timers(), topics.Names.Commands())
			require.NoError(t, err)
			createTimerTopics(t, topics)
			setTimer(t, topics, "after", time.Hour)
			send(t, topics, topics.Names.Commands(), `{"v":1,"type":"pause","job":"asked","id":"2"}`)
			if stopped {
				schedule(t, topics)
			}
			awaitTimer(t, topics, "after")
			site.Await(t, 2*time.Minute, "the pause", func() bool { return stateOf(t, topics).Paused })
			letter, err := direct.NewReader(topics).DeadLetters(t.Context(), dead.Filter{})
			require.NoError(t, err)
			require.Len(t, letter.Letters, 1)
			require.Contains(t, letter.Letters[0].Reason, "deleted and created again")
		})
	}
}

func TestTimersAndPausesOutliveTheJobsTopic(t *testing.T) {
	t.Parallel()
	topics, stop := busyKafka(t)
	_, err := kadm.NewClient(topics.Client).DeleteTopics(t.Context(), topics.Names.Jobs())
	require.NoError(t, err)
	topics = topicsOn(t, topics.Kafka)
	createTimerTopics(t, topics)
	awaitLetters := func(n int) {
		site.Await(t, 2*time.Minute, "dead letters", func() bool { return len(valuesIn(t, topics, topics.Names.Dead())) == n })
	}
	awaitLetters(2)
	require.Contains(t, valuesIn(t, topics, topics.Names.Dead())[0], "so asked does not run")

	stop()
	send(t, topics, topics.Names.Commands(), "its dead letter shows that the next owner has loaded the shard")
	schedule(t, topics)
	awaitLetters(3)
	applyJobs(t, topics, movedJobs)
	_, err = writerOn(topics).Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: "asked"})
	require.NoError(t, err)
	site.Await(t, 2*time.Minute, "the pause", func() bool { return stateOf(t, topics).Paused })
	awaitTimer(t, topics, "first")
	stored, err := states.Read(t.Context(), topics, "")
	require.NoError(t, err)
	require.True(t, stored.Jobs["other"].Paused)
}

func TestUnusedClustersNeedNoTopics(t *testing.T) {
	t.Parallel()
	c, topics := newKafka(t)
	named := []string{"used", "unused"}
	require.NoError(t, topics.Admin().EnsureUsedTopics(t.Context(), named[:1], nil, topicadmin.EnsureOptions{}))
	c.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		refusal := &kmsg.CreateTopicsResponse{Version: r.GetVersion()}
		if create, ok := r.(*kmsg.CreateTopicsRequest); ok {
			for _, asked := range create.Topics {
				refusal.Topics = append(refusal.Topics, kmsg.CreateTopicsResponseTopic{Topic: asked.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code})
			}
		}
		return refusal, nil, true
	})
	require.NoError(t, topics.Admin().EnsureUsedTopics(t.Context(), named, named[:1], topicadmin.EnsureOptions{}))
	require.ErrorIs(t, topics.Admin().EnsureUsedTopics(t.Context(), named, named, topicadmin.EnsureOptions{}), kerr.TopicAuthorizationFailed)
}

func TestChangesOnAPassiveKafkaAreWarnedOf(t *testing.T) {
	t.Parallel()
	_, topics := newKafka(t)
	putJob(t, topics)
	require.NoError(t, topics.Admin().SetPassive(t.Context(), true))
	sent, err := writerOn(topics).Trigger(t.Context(), "asked", requests.RunOptions{})
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(sent.Warnings), "is passive")

	var warnings []string
	m := direct.NewWriters(direct.WriterOptions{Topics: topics, Changes: change.Options{OnPassive: func(text string) { warnings = append(warnings, text) }}})
	require.NoError(t, m.As(access.Principal{Name: "ann", Role: access.Admin, Via: access.CLI}).DeleteJob(t.Context(), "asked", edits.AnyVersion, nil))
	require.Equal(t, sent.Warnings, warnings)
}
