package direct_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

func follower(name, upstream string) job.Job {
	j := backup()
	j.Name, j.Schedule, j.Needs = name, "", []job.Need{{Job: upstream}}
	return j.WithDefaults()
}

func TestWritesCheckNeeds(t *testing.T) {
	ctx, w := t.Context(), newWorld(t)
	ann := w.mutator().As(editor("ann"))
	refused := func(want string) func(any, error) {
		return func(_ any, err error) {
			t.Helper()
			require.ErrorAs(t, err, new(*change.InvalidError))
			require.ErrorContains(t, err, want)
		}
	}
	first := backup().WithDefaults()
	first.Source = "/jobs/a.yaml"
	_, err := ann.Apply(ctx, edits.JobSet{Jobs: []job.Job{first, follower("verify", "backup")}}, false)
	require.NoError(t, err)
	written := len(w.audits())

	refused(`needs[0]: there is no job "bakup" (did you mean backup?)`)(ann.PutJob(ctx, follower("copy", "bakup"), edits.NoVersion))
	refused("makes a cycle: backup needs verify needs backup")(ann.PutJob(ctx, follower("backup", "verify"), edits.AnyVersion))
	refused("backup would be deleted, but verify needs it")(nil, ann.DeleteJob(ctx, "backup", edits.AnyVersion, nil))
	refused("backup would be deleted")(ann.Apply(ctx, edits.JobSet{Prune: []string{"/jobs"}}, false))
	refused("backup would be deleted")(ann.Plan(ctx, edits.JobSet{Prune: []string{"/jobs"}}, plan.Window{}))

	bob, other := editor("bob"), follower("copy", "backup")
	bob.Scope.Clusters, other.Cluster = []string{"cluster-b"}, "cluster-b"
	const hidden = `there is no job "backup"`
	refused(hidden)(w.mutator().As(bob).PutJob(ctx, other, edits.NoVersion))
	for _, dryRun := range []bool{true, false} {
		refused(hidden)(w.mutator().As(bob).Apply(ctx, edits.JobSet{Jobs: []job.Job{other}}, dryRun))
	}
	require.Len(t, w.audits(), written)

	require.NoError(t, ann.DeleteJob(ctx, "verify", edits.AnyVersion, nil))
	require.NoError(t, ann.DeleteJob(ctx, "backup", edits.AnyVersion, nil))
}

func TestNeedsAcrossScopes(t *testing.T) {
	ctx, w := t.Context(), newWorld(t)
	who, own, hidden := editor("bob"), follower("copy", "backup"), follower("verify", "copy")
	who.Scope.Clusters, own.Cluster, own.Outputs = []string{"cluster-b"}, "cluster-b", []string{"rows"}
	hidden.Command = []string{"sh", "-c", "echo $BELFRY_NEEDS_COPY_ROWS"}
	_, err := w.mutator().As(editor("ann")).Apply(ctx, edits.JobSet{Jobs: []job.Job{backup().WithDefaults(), own, hidden}}, false)
	require.NoError(t, err)
	bob := w.mutator().As(who)

	own.Description = "edited"
	_, err = bob.Plan(ctx, edits.JobSet{Jobs: []job.Job{own}}, plan.Window{})
	require.NoError(t, err)
	_, err = bob.Apply(ctx, edits.JobSet{Jobs: []job.Job{own}}, false)
	require.NoError(t, err)

	own.Outputs = nil
	_, err = bob.Plan(ctx, edits.JobSet{Jobs: []job.Job{own}}, plan.Window{})
	require.ErrorContains(t, err, "a job outside of your scope depends on the current definition of copy")

	who.Scope.Clusters, own.Cluster, own.Needs = []string{"cluster-c"}, "cluster-c", nil
	_, err = w.mutator().As(who).Plan(ctx, edits.JobSet{Jobs: []job.Job{own}}, plan.Window{})
	require.NoError(t, err, "a guessed name is not confirmed")
}

func TestPlanShowsFollowers(t *testing.T) {
	ann := newWorld(t).mutator().As(editor("ann"))
	origin := backup().WithDefaults()
	_, err := ann.Apply(t.Context(), edits.JobSet{Jobs: []job.Job{origin, follower("verify", "backup")}}, false)
	require.NoError(t, err)
	from := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	day := plan.Window{From: from, To: from.Add(24 * time.Hour)}

	f, err := ann.Plan(t.Context(), edits.JobSet{Jobs: []job.Job{follower("copy", "verify")}}, day)
	require.NoError(t, err)
	require.Len(t, f.Jobs, 1)
	require.Equal(t, 1, f.Added)
	require.Equal(t, []int{2, 3}, []int{f.Before[0], f.After[0]})

	origin.Schedule = "0 1 * * *"
	f, err = ann.Plan(t.Context(), edits.JobSet{Jobs: []job.Job{origin}}, day)
	require.NoError(t, err)
	require.Equal(t, 2, f.Moved)
	require.Equal(t, []string{"verify", "backup"}, []string{f.Jobs[1].Job, f.Jobs[1].Follows})
}
