package mutate_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

func TestPruneDoesNotWaitForASlowState(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ann := w.mutator().As(editor("ann"))
	j := backup().WithDefaults()
	j.Source = "/jobs/a.yaml"
	_, err := ann.Apply(t.Context(), admin.JobSet{Jobs: []job.Job{j}}, false)
	require.NoError(t, err)
	w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: w.Names.State(), Err: kerr.RequestTimedOut, Count: -1})

	changes, err := ann.Apply(t.Context(), admin.JobSet{Prune: []string{"/jobs"}}, false)
	require.NoError(t, err)
	require.Equal(t, "its pending timers were not checked: reading them takes more than 10s; "+
		"runs that workers already hold may still start as before, because the schedulers' state could not be read in time", changes[0].Warning)
	_, err = w.Job(t.Context(), j.Name)
	require.ErrorAs(t, err, new(*admin.NoJobError))
}

func TestPlanDoesNotWaitForASlowState(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: w.Names.State(), Err: kerr.RequestTimedOut, Count: -1})
	set, now := admin.JobSet{Jobs: []job.Job{backup().WithDefaults()}}, time.Now()
	f, err := w.mutator().As(editor("ann")).Plan(t.Context(), set, plan.Window{From: now, To: now.Add(time.Hour)})
	require.NoError(t, err)
	require.True(t, f.Differs)
	require.Contains(t, f.Warnings, "pauses and waiting runs were not checked: reading them takes more than 10s")
}

func TestManyPausesWaitOnceForASlowState(t *testing.T) {
	t.Parallel()
	w, now, reads := newWorld(t), time.Now(), 0
	ann := mutate.New(mutate.Options{
		Topics: w.Topics, Now: func() time.Time { return now },
		State: func(ctx context.Context, _ string) (query.StateAt, error) {
			reads++
			if reads > 1 {
				return query.StateAt{}, nil
			}
			<-ctx.Done()
			return query.StateAt{}, ctx.Err()
		},
	}).As(editor("ann"))
	_, err := ann.PutJob(t.Context(), backup(), admin.NoVersion)
	require.NoError(t, err)
	pause := func() {
		_, err := ann.Adjust(t.Context(), admin.AdjustRequest{Verb: admin.AdjustPause, Job: backup().Name})
		require.NoError(t, err)
	}
	pause()
	pause()
	require.Equal(t, 1, reads)
	now = now.Add(time.Minute)
	pause()
	require.Equal(t, 2, reads)
	require.Len(t, w.requests(), 3)
}
