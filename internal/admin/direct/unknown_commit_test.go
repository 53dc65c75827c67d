package direct_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// failNextCommit answers the next commit with an error. Before that, it calls meanwhile with a
// function that carries out the commit after all.
func (w *world) failNextCommit(answer *kerr.Error, meanwhile func(commit func())) {
	var failed atomic.Bool
	w.broker.ControlKey(kmsg.EndTxn.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		alreadyFailed := failed.Swap(true)
		if alreadyFailed {
			return nil, nil, false
		}
		resp := request.ResponseKind().(*kmsg.EndTxnResponse)
		resp.ErrorCode = answer.Code
		w.broker.SleepControl(func() {
			meanwhile(func() {
				committed, err := request.(*kmsg.EndTxnRequest).RequestWith(w.t.Context(), w.Client)
				if err != nil || committed.ErrorCode != 0 {
					w.t.Errorf("committing: %v, %+v", err, committed)
				}
			})
		})
		return resp, nil, true
	})
}

// A coordinator may log a commit, and only then find that the editor was fenced.
func TestFencedEditIsMadeOnce(t *testing.T) {
	for name, meanwhile := range map[string]func(commit func()){
		"committed":     func(commit func()) { commit() },
		"not committed": func(func()) {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			ann := w.mutator().As(editor("ann"))

			w.failNextCommit(kerr.ProducerFenced, meanwhile)
			made, err := ann.PutJob(t.Context(), backup(), edits.NoVersion)
			require.NoError(t, err)
			require.True(t, made.Created)
			require.Len(t, w.audits(), 1)

			w.failNextCommit(kerr.ProducerFenced, meanwhile)
			require.NoError(t, ann.DeleteJob(t.Context(), "backup", made.Version, nil))
			require.Len(t, w.audits(), 2)
			_, err = direct.NewReader(w.Topics).Job(t.Context(), "backup")
			require.ErrorAs(t, err, new(*jobs.NotFoundError))
		})
	}
}

func TestFencedEditDoesNotTakeCreditForAnother(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.failNextCommit(kerr.ProducerFenced, func(func()) {
		_, err := w.mutator().As(editor("bob")).PutJob(t.Context(), backup(), edits.NoVersion)
		if err != nil {
			t.Error(err)
		}
	})

	_, err := w.mutator().As(editor("ann")).PutJob(t.Context(), backup(), edits.NoVersion)

	conflict, ok := errors.AsType[*edits.VersionError](err)
	require.True(t, ok, "%v", err)
	require.Equal(t, "bob", conflict.By)
	require.Len(t, w.audits(), 1)
}

func TestEditSaysThatItsCommitIsUnknown(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.failNextCommit(kerr.UnknownServerError, func(commit func()) { commit() })

	_, err := w.mutator().As(editor("ann")).PutJob(t.Context(), backup(), edits.NoVersion)

	require.ErrorContains(t, err, "job backup may or may not have been changed")
	require.ErrorIs(t, err, kerr.UnknownServerError)
}

func TestFencedApplyIsAuditedOnce(t *testing.T) {
	for name, meanwhile := range map[string]func(commit func()){
		"committed":     func(commit func()) { commit() },
		"not committed": func(func()) {},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.failNextCommit(kerr.ProducerFenced, meanwhile)
			_, err := w.mutator().As(access.Principal{Name: "ci", Role: access.Editor}).Apply(t.Context(), numberedJobs(3), false)
			require.NoError(t, err)
			stored, err := direct.NewReader(w.Topics).Definitions(t.Context())
			require.NoError(t, err)
			require.Len(t, stored, 3)
			require.Len(t, w.audits(), 3)
		})
	}
}

// An apply that is killed never sends its commit. Here the commit is refused instead.
func TestUnfinishedApplyLeavesNoAuditRecord(t *testing.T) {
	w := newWorld(t)
	w.failNextCommit(kerr.TransactionalIDAuthorizationFailed, func(func()) {})
	_, err := w.mutator().As(access.Principal{Name: "ci", Role: access.Editor}).Apply(t.Context(), numberedJobs(3), false)
	require.Error(t, err)
	stored, err := direct.NewReader(w.Topics).Definitions(t.Context())
	require.NoError(t, err)
	require.Empty(t, stored)
	require.Empty(t, w.audits())
}

func TestConcurrentAppliesAllSucceed(t *testing.T) {
	const applies = 30
	w := newWorld(t)
	all := numberedJobs(applies).Jobs
	var group errgroup.Group
	for i := range applies {
		group.Go(func() error {
			_, err := w.mutator().As(access.Principal{Name: "ci", Role: access.Editor}).Apply(t.Context(), edits.JobSet{Jobs: all[i : i+1]}, false)
			return err
		})
	}
	require.NoError(t, group.Wait())
	require.Len(t, w.audits(), applies)
}
