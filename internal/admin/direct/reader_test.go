package direct_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// world contains the topics of a new broker and the records that a test writes.
type readWorld struct {
	*scan.Topics
	t   *testing.T
	due time.Time
}

func newReadWorld(t *testing.T) *readWorld {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	w := &readWorld{t: t, due: time.Now().UTC().Truncate(time.Second), Topics: &scan.Topics{
		Kafka: kafka.Options{Brokers: broker.ListenAddrs()},
		Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 2,
	}}
	w.Client, err = w.Kafka.Client()
	require.NoError(t, err)
	t.Cleanup(w.Client.Close)
	_, err = topicadmin.NewAdmin(w.Client, w.Names).EnsureTopics(t.Context(), []string{"east"}, w.Shards, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	return w
}

// put writes a record to the partition of its key, or to the given one.
func (w *readWorld) put(name, key string, partition int32, value []byte, err error) {
	w.t.Helper()
	require.NoError(w.t, err)
	r := &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: value}
	require.NoError(w.t, w.Client.ProduceSync(w.t.Context(), r).FirstErr())
}

func (w *readWorld) home(jobName string) int32 { return topic.Partition(jobName, w.Shards) }

func (w *readWorld) define(j job.Job) {
	w.t.Helper()
	value, err := topic.EncodeJob(topic.Job{AppliedAt: w.due, Job: j})
	w.put(w.Names.Jobs(), j.Name, w.home(j.Name), value, err)
}

func (w *readWorld) state(st jobstate.JobState) {
	w.t.Helper()
	value, err := topic.EncodeState(st)
	w.put(w.Names.State(), st.Job, w.home(st.Job), value, err)
}

func (w *readWorld) event(e run.Event) {
	w.t.Helper()
	if e.At.IsZero() {
		e.At = w.due
	}
	value, err := topic.EncodeEvent(e)
	w.put(w.Names.Events(), e.Job, w.home(e.Job), value, err)
}

// ran writes the events of a successful run.
func (w *readWorld) ran(jobName string, id run.ID, due time.Time, bytes int64) {
	w.t.Helper()
	done := &run.Outcome{State: run.StateSucceeded, StartedAt: due, EndedAt: due, OutputBytes: bytes}
	for _, e := range []run.Event{
		{Type: run.EventEnqueued, NotBefore: due},
		{Type: run.EventFinished, Outcome: done},
		{Type: run.EventEnded, State: run.StateSucceeded},
	} {
		e.Job, e.Run, e.Due, e.Cluster, e.Attempt, e.Fence = jobName, id, due, "east", 1, 1
		w.event(e)
	}
}

func (w *readWorld) wrote(id run.ID, partition int32, attempt int, text string, last bool) {
	w.t.Helper()
	value, err := topic.EncodeOutput(run.Output{Run: id, Attempt: attempt, Data: []byte(text), Last: last})
	w.put(w.Names.Output("east"), string(id), partition, value, err)
}

func TestTheSearchForARunReplaysOnlyItsJob(t *testing.T) {
	w := newReadWorld(t)
	for p := range w.Shards {
		value, err := topic.EncodeShard(topic.ShardRecord{Shard: p, Owner: "s", At: w.due})
		w.put(w.Names.State(), topic.ShardKey, p, value, err)
	}
	w.state(jobstate.JobState{Job: "backup", Version: "v", Recent: []jobstate.Summary{{ID: "aa11", Due: w.due, State: run.StateDead, EndedAt: w.due}}})
	w.state(jobstate.JobState{Job: "report", Version: "v"})
	w.ran("report", "bb11", w.due, 0)
	for prefix, want := range map[string][]string{"aa11": {"backup"}, "bb11": {"report"}, "deadbeef": nil} {
		var replayed []string
		err := states.Search(t.Context(), w.Topics, prefix, func(st *jobstate.JobState) { replayed = append(replayed, st.Job) })
		require.NoError(t, err)
		require.Equal(t, want, replayed, prefix)
	}
}

func TestARunIsFoundWhereItIsRemembered(t *testing.T) {
	w := newReadWorld(t)
	w.state(jobstate.JobState{
		Job:      "backup",
		Active:   []jobstate.Active{{ID: "aa11", Due: w.due, Phase: phase.Dispatched, Cluster: "east", Attempt: 1}},
		Deferred: []jobstate.Deferred{{ID: "dd11", Due: w.due}},
		Recent:   []jobstate.Summary{{ID: "cc11", Due: w.due, State: run.StateDead, EndedAt: w.due}},
	})
	w.state(jobstate.JobState{Job: "report", Recent: []jobstate.Summary{{ID: "cc22", Due: w.due, State: run.StateSucceeded, EndedAt: w.due}}})
	w.ran("backup", "ee11", w.due.Add(-time.Hour), 0)

	for prefix, want := range map[string]run.State{"AA": run.StateQueued, "d": run.StateWaiting, "cc11": run.StateDead, "ee": run.StateSucceeded} {
		r, err := direct.NewReader(w.Topics).Run(t.Context(), prefix)
		require.NoError(t, err)
		require.Equal(t, "backup", r.Job)
		require.Equal(t, want, r.State)
		require.Equal(t, want.Final(), r.Ended())
	}
	var several *runs.AmbiguousError
	_, err := direct.NewReader(w.Topics).Run(t.Context(), "c")
	require.ErrorAs(t, err, &several)
	require.Equal(t, []runs.Ref{{ID: "cc11", Job: "backup", Due: w.due}, {ID: "cc22", Job: "report", Due: w.due}}, several.Runs)
}

func TestStatusesTellHowJobsStand(t *testing.T) {
	w := newReadWorld(t)
	w.define(job.Job{Name: "backup", Cluster: "east", Schedule: "0 3 * * *", Timezone: "UTC", Action: job.Action{Command: []string{"true"}}})
	w.define(job.Job{Name: "report", Cluster: "east", Schedule: "0 3 * * *", Timezone: "UTC", Action: job.Action{Command: []string{"true"}}})
	w.define(job.Job{Name: "west", Cluster: "west", Schedule: "0 3 * * *", Timezone: "UTC", Action: job.Action{Command: []string{"true"}}})
	value, err := topic.EncodeJob(topic.Job{Job: job.Job{Name: "stray", Action: job.Action{Command: []string{"true"}}}})
	w.put(w.Names.Jobs(), "stray", 1-w.home("stray"), value, err) // in a partition where no scheduler reads it
	w.put(w.Names.State(), "report", w.home("report"), []byte("replaced by the next"), nil)
	w.state(jobstate.JobState{Job: "report", Paused: true, Recent: []jobstate.Summary{{ID: "cc22", Due: w.due, State: run.StateDead, EndedAt: w.due}}})
	w.put(w.Names.State(), "backup", w.home("backup"), []byte("no state"), nil)

	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	w.Now = func() time.Time { return now }
	found, err := direct.NewReader(w.Topics).JobStates(t.Context(), jobs.Filter{Cluster: "east"})
	require.NoError(t, err)
	statuses := found.Jobs
	require.Len(t, statuses, 2)
	require.Equal(t, "backup", statuses[0].Job.Job.Name)
	require.Zero(t, statuses[0].Next, "it is set aside")
	require.Equal(t, run.ReasonUnreadableState, statuses[0].Aside)
	require.Empty(t, statuses[1].Aside)
	require.True(t, statuses[1].Paused)
	require.Zero(t, statuses[1].Next)
	require.Equal(t, run.StateDead, statuses[1].Last.State)

	found, err = direct.NewReader(w.Topics).JobStates(t.Context(), jobs.Filter{})
	require.NoError(t, err)
	require.Len(t, found.Jobs, 3)
	require.Equal(t, now.Add(15*time.Hour), found.Jobs[2].Next)
	_, err = direct.NewReader(w.Topics).Job(t.Context(), "absent")
	require.ErrorAs(t, err, new(*jobs.NotFoundError))
}

func TestRunsAreChosenByStateAndNumber(t *testing.T) {
	w := newReadWorld(t)
	for n, id := range []run.ID{"a", "b", "c"} {
		w.ran("backup", id, w.due.Add(time.Duration(n)*time.Second), 0)
	}
	w.event(run.Event{Type: run.EventSkipped, Job: "backup", Run: "d", Due: w.due.Add(time.Minute), Reason: run.ReasonOverlap})
	for _, c := range []struct {
		filter runs.Filter
		want   string
	}{
		{runs.Filter{}, "d c b a"},
		{runs.Filter{Limit: 2}, "d c"},
		{runs.Filter{States: []run.State{run.StateSucceeded}, Limit: 2}, "c b"},
		{runs.Filter{Job: "report"}, ""},
		{runs.Filter{Since: time.Now().Add(time.Hour)}, ""},
	} {
		if c.filter.Since.IsZero() {
			c.filter.Since = w.due.Add(-time.Minute)
		}
		all, err := direct.NewReader(w.Topics).Runs(t.Context(), c.filter)
		require.NoError(t, err)
		var got []string
		for _, r := range all.Runs {
			got = append(got, string(r.ID))
		}
		require.Equal(t, c.want, strings.Join(got, " "), "%+v", c.filter)
	}
}

func TestAJobThatIsGoneIsExplainedByItsEvents(t *testing.T) {
	w := newReadWorld(t)
	span := explain.Span{From: w.due, To: w.due}
	var none *jobs.NotFoundError
	_, err := direct.NewReader(w.Topics).Explain(t.Context(), "backup", span)
	require.ErrorAs(t, err, &none)
	require.Equal(t, w.due, none.Since)

	w.ran("backup", "a", w.due, 0)
	e, err := direct.NewReader(w.Topics).Explain(t.Context(), "backup", span)
	require.NoError(t, err)
	all := e.Verdicts
	require.Len(t, all, 1)
	require.Equal(t, explain.Fate(run.StateSucceeded), all[0].Fate)
}

func TestMembersAreThoseThatSendHeartbeats(t *testing.T) {
	w := newReadWorld(t)
	heartbeat := func(id string, role member.Role, at time.Time, shards ...int32) {
		value, err := topic.EncodeHeartbeat(member.Heartbeat{ID: id, Role: role, Incarnation: 1, Seq: 1, At: at, StartedAt: at, Shards: shards})
		w.put(w.Names.Members(), id, 0, value, err)
	}
	heartbeat("a", member.RoleWorker, w.due)
	heartbeat("s", member.RoleScheduler, w.due, 1)
	heartbeat("quiet", member.RoleScheduler, w.due.Add(-time.Hour), 0)
	found, err := direct.NewReader(w.Topics).Members(t.Context(), members.Filter{})
	require.NoError(t, err)
	require.Equal(t, []int32{0}, found.Unowned)
	status := map[string]member.Status{}
	for _, m := range found.Members {
		status[m.ID] = m.Status
	}
	require.Equal(t, map[string]member.Status{"a": member.StatusLive, "s": member.StatusLive, "quiet": member.StatusSilent}, status)
	require.Equal(t, member.RoleWorker, found.Members[2].Role, "by role")
}

// output collects output records.
type outputText struct{ text string }

func (o *outputText) add(c run.Output) error { o.text += string(c.Data); return nil }

func TestOutputIsReadWhereverItStands(t *testing.T) {
	w := newReadWorld(t)
	listed, err := topicadmin.NewAdmin(w.Client, w.Names).ListTopics(t.Context())
	require.NoError(t, err)
	var partitions int32
	for _, l := range listed {
		if l.Name == w.Names.Output("east") {
			partitions = l.Partitions
		}
	}
	require.Greater(t, partitions, int32(1))
	home := topic.Partition("a", partitions)
	w.wrote("a", home, 1, "one ", false)
	w.wrote("b", home, 1, "another's", true)
	w.wrote("a", home, 2, "two", true)
	old := (topic.Partition("c", partitions) + 1) % partitions
	w.wrote("c", old, 1, "older", true)

	var o outputText
	require.NoError(t, direct.NewReader(w.Topics).Output(t.Context(), runs.Ref{ID: "a", Due: w.due, Cluster: "east"}, 0, o.add))
	require.Equal(t, "one two", o.text)
	o = outputText{}
	require.NoError(t, direct.NewReader(w.Topics).Output(t.Context(), runs.Ref{ID: "a", Due: w.due, Cluster: "east"}, 2, o.add))
	require.Equal(t, "two", o.text)
	o = outputText{}
	require.NoError(t, direct.NewReader(w.Topics).Output(t.Context(), runs.Ref{ID: "c", Due: w.due, Cluster: "east"}, 0, o.add))
	require.Equal(t, "older", o.text)
}

// TestARunIsFollowedToItsEnd checks that the output is complete even if the end
// of the run is in the log before the end of its output.
func TestARunIsFollowedToItsEnd(t *testing.T) {
	w := newReadWorld(t)
	f := runs.Ref{ID: "a", Job: "backup", Due: w.due, Cluster: "east"}
	w.ran("backup", "b", w.due, 3) // the output of another run has ended, not this one's
	w.ran("backup", "a", w.due, 3)
	w.wrote("a", 0, 1, "on", false)
	var o outputText
	end, err := direct.NewReader(w.Topics).Follow(t.Context(), f, 0, func(c run.Output) error {
		if o.text == "" {
			w.wrote("a", 0, 1, "e", true)
		}
		return o.add(c)
	})
	require.NoError(t, err)
	require.Equal(t, run.StateSucceeded, end.State)
	require.Equal(t, "one", o.text)
}

func TestWhoFollowsIsToldWhyTheOutputStops(t *testing.T) {
	w := newReadWorld(t)
	f := runs.Ref{ID: "a", Job: "backup", Due: w.due, Cluster: "east"}
	w.wrote("a", 0, 1, "one", false)
	full := errors.New("the disk is full")
	_, err := direct.NewReader(w.Topics).Follow(t.Context(), f, 0, func(run.Output) error {
		w.ran("backup", "a", w.due, 3)
		return full
	})
	require.ErrorIs(t, err, full)

	ctx, cancel := context.WithCancel(t.Context())
	w.wrote("never", 0, 1, "one", false)
	_, err = direct.NewReader(w.Topics).Follow(ctx, runs.Ref{ID: "never", Job: "backup", Due: w.due, Cluster: "east"}, 0,
		func(run.Output) error { cancel(); return nil })
	require.ErrorIs(t, err, context.Canceled)
}

func TestReadingIsTold(t *testing.T) {
	w := newReadWorld(t)
	w.define(job.Job{Name: "backup", Cluster: "east", Action: job.Action{Command: []string{"true"}}})
	var topics []string
	records := 0
	w.OnTopic = func(name string) { topics = append(topics, name) }
	w.OnRecord = func() { records++ }
	_, err := direct.NewReader(w.Topics).Job(t.Context(), "backup")
	require.NoError(t, err)
	require.Equal(t, []string{w.Names.Jobs()}, topics)
	require.Equal(t, 1, records)
}
