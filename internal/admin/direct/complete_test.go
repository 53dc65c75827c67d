package direct_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func numberedJobs(n int) (set edits.JobSet) {
	for i := range n {
		j := job.Job{Name: "job" + strconv.Itoa(i), Cluster: "data", Action: job.Action{Command: []string{"true"}, Env: map[string]string{"PIN": "4711"}}}
		set.Jobs = append(set.Jobs, j.WithDefaults())
	}
	return set
}

func TestApplyIsCompletedAfterItsCallerHasGone(t *testing.T) {
	t.Parallel()
	const jobs = 2500
	w := newWorld(t)
	caller, leave := context.WithCancel(t.Context())
	defer leave()
	ctx, done := change.Complete(caller, time.Hour)
	defer done()
	m := direct.NewWriters(direct.WriterOptions{Topics: w.Topics, Changes: change.Options{OnWritten: func(context.Context, []*kgo.Record) { leave() }}})
	writer := m.As(access.Principal{Name: "ci", Role: access.Editor, Via: access.API})
	_, err := writer.Apply(ctx, numberedJobs(jobs), false)
	require.NoError(t, err)
	stored, err := direct.NewReader(w.Topics).Definitions(t.Context())
	require.NoError(t, err)
	require.Len(t, stored, jobs)
	require.Len(t, w.audits(), jobs)

	_, err = writer.Trigger(caller, "job1", requests.RunOptions{})
	require.ErrorIs(t, err, context.Canceled)
	require.Len(t, w.audits(), jobs, "a change does not begin without its caller")
}

func TestTheAuditLogSaysThatAChangeFailed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	who := access.Principal{Name: "ci", Role: access.Editor, Via: access.API}
	_, err := w.mutator().As(who).Apply(t.Context(), numberedJobs(1), false)
	require.NoError(t, err)
	loseTopic := func(ctx context.Context, _ []*kgo.Record) {
		_, err := kadm.NewClient(w.Client).DeleteTopic(ctx, w.Names.Commands())
		require.NoError(t, err)
	}
	_, err = direct.NewWriters(direct.WriterOptions{Topics: w.Topics, Changes: change.Options{OnWritten: loseTopic}}).As(who).Trigger(t.Context(), "job0", requests.RunOptions{})
	require.Error(t, err)
	log := w.audits()
	require.Len(t, log, 3)
	require.Equal(t, audit.ChangeFailed, log[2].Action)
	require.Contains(t, string(log[2].After), log[1].ID)
}

func TestApplyConfirmsNoGuessAboutAHiddenJob(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, err := w.mutator().As(access.Principal{Name: "data", Role: access.Editor, Via: access.API}).Apply(t.Context(), numberedJobs(1), false)
	require.NoError(t, err)
	for _, scope := range []access.Scope{{Clusters: []string{"shop"}}, {Labels: map[string]string{"team": "shop"}}} {
		shop := w.mutator().As(access.Principal{Name: "shop", Role: access.Editor, Scope: scope, Via: access.API})
		right, wrong := numberedJobs(1), numberedJobs(1)
		wrong.Jobs[0].Env["PIN"] = "1111"
		_, errRight := shop.Apply(t.Context(), right, false)
		_, errWrong := shop.Apply(t.Context(), wrong, false)
		require.ErrorAs(t, errRight, new(*access.DeniedError))
		require.EqualError(t, errWrong, errRight.Error())
	}
}
