package direct_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// stage writes the state of a scheduler that has read j, has dispatched its next run, and has then stopped.
func (w *world) stage(j job.Job) runs.Ref {
	w.t.Helper()
	due, ok := job.NewCompiler().Due(&j, time.Now())
	require.True(w.t, ok)
	a := jobstate.Active{
		ID: run.NewID(j.Name, due, ""), Due: due, NotBefore: due, Trigger: run.TriggerSchedule,
		Attempt: 1, Fence: 1, Phase: phase.Dispatched, Cluster: j.Cluster, Staged: time.Now(),
	}
	w.writeState(jobstate.JobState{Job: j.Name, Version: j.Version(), Fence: 1, Active: []jobstate.Active{a}})
	return runs.Ref{ID: a.ID, Job: j.Name, Due: due}
}

func (w *world) writeState(st jobstate.JobState) {
	w.t.Helper()
	value, err := topic.EncodeState(st)
	require.NoError(w.t, err)
	record := &kgo.Record{Topic: w.Names.State(), Partition: topic.Partition(st.Job, w.Shards), Key: []byte(st.Job), Value: value}
	require.NoError(w.t, w.Client.ProduceSync(w.t.Context(), record).FirstErr())
}

// While a commit hangs, the state does not show the run that it dispatches.
func TestUnreadEditWarnsOfTheNextDueTime(t *testing.T) {
	t.Parallel()
	for schedule, warns := range map[string]bool{"* * * * * *": true, "": false} {
		w := newWorld(t)
		ann := w.mutator().As(editor("ann"))
		j := job.Job{Name: "backup", Cluster: backup().Cluster, Schedule: schedule, Seconds: schedule != "", Action: job.Action{Command: []string{"old"}}}.WithDefaults()
		_, err := ann.PutJob(t.Context(), j, edits.NoVersion)
		require.NoError(t, err)
		w.writeState(jobstate.JobState{Job: j.Name, Version: j.Version()})

		j.Command = []string{"new"}
		put, err := ann.PutJob(t.Context(), j, edits.AnyVersion)
		require.NoError(t, err)
		require.Equal(t, warns, strings.Contains(put.Warning, "may still start with the old settings"), put.Warning)
	}
}

func TestChangeThatNoSchedulerReadsWarnsOfTheStagedRun(t *testing.T) {
	t.Parallel()
	old := backup()
	old.Schedule = "@yearly"
	old = old.WithDefaults()
	edited, described := old, old
	edited.Command, described.Description = []string{"false"}, "the same command"
	ofReceipt := func(sent requests.Receipt, err error) (any, error) { return sent.Warnings, err }
	put := func(j job.Job) func(*world, admin.Writer, runs.Ref) (any, error) {
		return func(w *world, ann admin.Writer, _ runs.Ref) (any, error) {
			return ann.PutJob(w.t.Context(), j, edits.AnyVersion)
		}
	}
	for name, c := range map[string]struct {
		change func(*world, admin.Writer, runs.Ref) (any, error)
		warns  bool
	}{
		"pause": {func(w *world, ann admin.Writer, r runs.Ref) (any, error) {
			return ofReceipt(ann.Adjust(w.t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: r.Job}))
		}, true},
		"skip": {func(w *world, ann admin.Writer, r runs.Ref) (any, error) {
			return ofReceipt(ann.Adjust(w.t.Context(), adjustments.Request{Verb: adjustments.Skip, Job: r.Job}))
		}, true},
		"cancel": {func(w *world, ann admin.Writer, r runs.Ref) (any, error) {
			return ofReceipt(ann.Cancel(w.t.Context(), r, nil))
		}, true},
		"apply": {func(w *world, ann admin.Writer, _ runs.Ref) (any, error) {
			return ann.Apply(w.t.Context(), edits.JobSet{Jobs: []job.Job{edited}}, false)
		}, true},
		"delete": {func(w *world, ann admin.Writer, r runs.Ref) (any, error) {
			ctx, pending := w.t.Context(), &recalls.Set{}
			err := ann.DeleteJob(ctx, r.Job, edits.AnyVersion, pending)
			return pending.Warnings(ctx), err
		}, true},
		"edit":            {put(edited), true},
		"new description": {put(described), false},
		"edit that was read": {func(w *world, ann admin.Writer, r runs.Ref) (any, error) {
			w.stage(edited)
			return put(edited)(w, ann, r)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			ann := w.mutator().As(editor("ann"))
			_, err := ann.PutJob(t.Context(), old, edits.NoVersion)
			require.NoError(t, err)
			staged := w.stage(old)

			result, err := c.change(w, ann, staged)
			require.NoError(t, err)
			warning := "run " + string(staged.ID[:8]) + " of backup may still start"
			require.Equal(t, c.warns, strings.Contains(fmt.Sprint(result), warning), result)
		})
	}
}
