package direct_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func (w *world) heartbeat(b member.Heartbeat) {
	w.t.Helper()
	value, err := topic.EncodeHeartbeat(b)
	require.NoError(w.t, err)
	require.NoError(w.t, w.Client.ProduceSync(w.t.Context(), &kgo.Record{Topic: w.Names.Members(), Key: []byte(b.ID), Value: value}).FirstErr())
}

func call() job.Job {
	return job.Job{Name: "call", Cluster: "cluster-a", Action: job.Action{HTTP: &job.HTTP{
		URL: "https://b.example", Headers: map[string]string{"Key": "s3cret"}, Body: "s3cret",
	}}}.WithDefaults()
}

func nextHour() plan.Window { return plan.Window{From: time.Now(), To: time.Now().Add(time.Hour)} }

func TestOldMembersBlockNewFields(t *testing.T) {
	w, now := newWorld(t), time.Now()
	old := []member.Heartbeat{
		{ID: "s", Role: member.RoleScheduler, Incarnation: 1, Seq: 1, At: now},
		{ID: "w", Role: member.RoleWorker, Cluster: "cluster-a", Incarnation: 1, Seq: 1, At: now},
	}
	for _, b := range append(old,
		member.Heartbeat{ID: "elsewhere", Role: member.RoleWorker, Cluster: "cluster-b", Incarnation: 1, Seq: 1, At: now},
		member.Heartbeat{ID: "dead", Role: member.RoleWorker, Cluster: "cluster-a", Incarnation: 1, Seq: 1, At: now.Add(-time.Hour)},
	) {
		w.heartbeat(b)
	}
	ann, set := w.mutator().As(editor("ann")), edits.JobSet{Jobs: []job.Job{backup().WithDefaults(), call()}}
	const why = "has fields that older schedulers or workers cannot read; first upgrade scheduler s, worker w"

	for _, dryRun := range []bool{true, false} {
		_, err := ann.Apply(t.Context(), set, dryRun)
		require.EqualError(t, err, "job call "+why)
		require.ErrorAs(t, err, new(*change.InvalidError))
		require.ErrorIs(t, err, members.ErrOldMembers)
	}
	_, err := ann.PutJob(t.Context(), call(), edits.NoVersion)
	require.EqualError(t, err, "job call "+why)
	require.Empty(t, w.audits(), "nothing is written")
	forecast, err := ann.Plan(t.Context(), set, nextHour())
	require.NoError(t, err)
	require.Equal(t, []string{"", "it " + why}, []string{forecast.Jobs[0].Warning, forecast.Jobs[1].Warning})

	outsider := editor("bob")
	outsider.Scope.Clusters = []string{"cluster-b"}
	_, err = w.mutator().As(outsider).Apply(t.Context(), set, true)
	require.NoError(t, err, "a dry run names no members of other clusters")

	_, err = ann.PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	for _, b := range old {
		b.Incarnation, b.Reads = 2, job.NewestVersion
		w.heartbeat(b)
	}
	_, err = ann.Apply(t.Context(), set, false)
	require.NoError(t, err)
}

func TestPlanNamesChangedParts(t *testing.T) {
	w := newWorld(t)
	_, err := w.mutator().As(editor("ann")).PutJob(t.Context(), call(), edits.NoVersion)
	require.NoError(t, err)
	next := call()
	next.HTTP.URL, next.HTTP.Body, next.HTTP.Headers["Key"] = "https://b.example?key=guess", "guess", "guess"
	next.HTTP.Method = "PUT"
	for role, want := range map[access.Role][]string{
		access.Editor: {"http.method", "http.url", "http.headers", "http.body"},
		access.Viewer: {"http.method"}, // who could otherwise guess the values
	} {
		who := editor("bob")
		who.Role = role
		forecast, err := w.mutator().As(who).Plan(t.Context(), edits.JobSet{Jobs: []job.Job{next}}, nextHour())
		require.NoError(t, err)
		require.Equal(t, want, forecast.Jobs[0].Fields)
	}
	require.Equal(t, "guess", next.HTTP.Body, "the caller's job is not changed")
}

func TestOldMembersBlockVersion5(t *testing.T) {
	w := newWorld(t)
	w.heartbeat(member.Heartbeat{ID: "s", Role: member.RoleScheduler, Incarnation: 1, Seq: 1, At: time.Now(), Reads: job.Version4})
	apply := func(j job.Job) error {
		_, err := w.mutator().As(editor("ann")).Apply(t.Context(), edits.JobSet{Jobs: []job.Job{backup().WithDefaults(), j}}, false)
		return err
	}
	past, handler := follower("past", "backup"), follower("handler", "backup")
	require.NoError(t, apply(past))
	past.DependsOnPast, handler.Needs[0].On = true, job.OnAnyFailure
	require.ErrorIs(t, apply(past), members.ErrOldMembers)
	require.ErrorIs(t, apply(handler), members.ErrOldMembers)
}

func TestDrainOutsideOfTheScopeIsDenied(t *testing.T) {
	w := newWorld(t)
	w.heartbeat(member.Heartbeat{ID: "w", Role: member.RoleWorker, Cluster: "web", Incarnation: 1, Seq: 1, At: time.Now(), Reads: job.NewestVersion})
	drain := func(name string, scope access.Scope) error {
		who := editor("ann")
		who.Scope = scope
		return w.mutator().As(who).Drain(t.Context(), name)
	}
	require.ErrorAs(t, drain("w", access.Scope{Clusters: []string{"db"}}), new(*access.DeniedError))
	require.ErrorContains(t, drain("w", access.Scope{Labels: map[string]string{"team": "a"}}), "for all jobs of the worker's cluster")
	require.ErrorAs(t, drain("nobody", access.Scope{}), new(*members.NoWorkerError))
	require.NoError(t, drain("w", access.Scope{Clusters: []string{"web"}}))
}
