package mutate_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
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
	require.Equal(t, "its pending timers were not checked: reading them takes more than 10s", changes[0].Warning)
	_, err = w.Job(t.Context(), j.Name)
	require.ErrorAs(t, err, new(*admin.NoJobError))
}
