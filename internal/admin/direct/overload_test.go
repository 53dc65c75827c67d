package direct_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

func TestPruneDoesNotWaitForASlowState(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ann := w.mutator().As(editor("ann"))
	j := backup().WithDefaults()
	j.Source = "/jobs/a.yaml"
	_, err := ann.Apply(t.Context(), edits.JobSet{Jobs: []job.Job{j}}, false)
	require.NoError(t, err)
	w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: w.Names.State(), Err: kerr.RequestTimedOut, Count: -1})

	changes, err := ann.Apply(t.Context(), edits.JobSet{Prune: []string{"/jobs"}}, false)
	require.NoError(t, err)
	require.Equal(t, "its pending timers were not checked: reading them takes more than 10s; "+
		"runs that workers already hold may still start as before, because the schedulers' state could not be read in time", changes[0].Warning)
	_, err = direct.NewReader(w.Topics).Job(t.Context(), j.Name)
	require.ErrorAs(t, err, new(*jobs.NotFoundError))
}

func TestPlanDoesNotWaitForASlowState(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: w.Names.State(), Err: kerr.RequestTimedOut, Count: -1})
	set, now := edits.JobSet{Jobs: []job.Job{backup().WithDefaults()}}, time.Now()
	f, err := w.mutator().As(editor("ann")).Plan(t.Context(), set, plan.Window{From: now, To: now.Add(time.Hour)})
	require.NoError(t, err)
	require.True(t, f.Differs)
	require.Contains(t, f.Warnings, "pauses and waiting runs were not checked: reading them takes more than 10s")
}

func TestManyPausesWaitOnceForASlowState(t *testing.T) {
	t.Parallel()
	w, now, reads := newWorld(t), time.Now(), 0
	ann := direct.NewWriters(direct.WriterOptions{
		Topics: w.Topics, State: func(ctx context.Context, _ string) (states.At, error) {
			reads++
			if reads > 1 {
				return states.At{}, nil
			}
			<-ctx.Done()
			return states.At{}, ctx.Err()
		},
		Changes: change.Options{Now: func() time.Time { return now }},
	}).As(editor("ann"))
	_, err := ann.PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	pause := func() {
		_, err := ann.Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: backup().Name})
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
