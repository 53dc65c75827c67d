package read

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/fold"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

func day() time.Time { return time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC) }

// newHistory returns the Reader of a new file, and a function that folds a definition, or a removal for nil.
func newHistory(t *testing.T) (d *Reader, apply func(name string, j *job.Job, at time.Time)) {
	t.Helper()
	o := model.Options{Path: filepath.Join(t.TempDir(), "h.db"), Names: topic.Names{Prefix: topic.DefaultPrefix}}
	members := &model.Members{}
	w, err := fold.Open(t.Context(), o, members)
	require.NoError(t, err)
	f, err := OpenFile(o.Path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, errors.Join(f.Close(), w.Close())) })
	apply = func(name string, j *job.Job, at time.Time) {
		r := model.Record{Topic: o.Names.Jobs(), Offset: w.Offsets()[o.Names.Jobs()][0], At: at, Key: []byte(name)}
		if j != nil {
			r.Value, err = topic.EncodeJob(topic.Job{AppliedAt: at, Job: j.WithDefaults()})
			require.NoError(t, err)
		}
		folded, err := w.Fold(t.Context(), []model.Record{r})
		require.NoError(t, err)
		require.Zero(t, folded.Unreadable)
	}
	return New(o, members, func(query func(*File) error) error { return query(f) }), apply
}

func visibilityOf(t *testing.T, d *Reader, scope access.Scope) *Visibility {
	t.Helper()
	v, err := d.Visibility(access.With(t.Context(), access.Principal{Role: access.Viewer, Scope: scope}))
	require.NoError(t, err)
	return v
}

func loadedVisibility(t *testing.T, d *Reader, scope access.Scope) (v *Visibility) {
	t.Helper()
	require.NoError(t, d.view(t.Context(), func(q *snapshot) { v = new(visibilityCache).get(q, scope) }))
	return v
}

func teamJob(number int, team string) job.Job {
	return job.Job{Name: fmt.Sprint("job-", number), Cluster: "c1", Labels: map[string]string{"team": team}, Action: job.Action{Command: []string{"x"}}}
}

func TestUpdatedVisibilityEqualsALoadedOne(t *testing.T) {
	d, apply := newHistory(t)
	red, random := map[string]string{"team": "red"}, rand.New(rand.NewPCG(1, 2))
	for step := range 150 {
		j := teamJob(random.IntN(30), []string{"red", "blue"}[random.IntN(2)])
		if random.IntN(4) == 0 {
			apply(j.Name, nil, day())
		} else {
			apply(j.Name, &j, day().Add(time.Duration(step)*time.Minute))
		}
		if random.IntN(2) == 0 { // so that some updates cover several changes
			continue
		}
		for _, scope := range []access.Scope{{Labels: red}, {Chosen: red}} {
			updated, loaded := visibilityOf(t, d, scope), loadedVisibility(t, d, scope)
			require.Equal(t, loaded.jobs, updated.jobs, "step %d", step)
			require.JSONEq(t, loaded.current(), updated.current())
		}
	}
}

func TestAChangeDoesNotReloadTheVisibilityOfAllJobs(t *testing.T) {
	d, apply := newHistory(t)
	scope := access.Scope{Labels: map[string]string{"team": "red"}}
	for i := range 100 {
		apply(fmt.Sprint("job-", i), new(teamJob(i, "red")), day())
	}
	before := visibilityOf(t, d, scope)
	apply("job-1", new(teamJob(1, "blue")), day().Add(time.Hour))
	after := visibilityOf(t, d, scope)
	require.Same(t, before.jobs["job-0"], after.jobs["job-0"])
	require.True(t, before.Job("job-1"))
	require.False(t, after.Job("job-1"))
}

func TestAFailedQueryCachesNoVisibility(t *testing.T) {
	d, apply := newHistory(t)
	scope := access.Scope{Labels: map[string]string{"team": "red"}}
	apply("job-1", new(teamJob(1, "red")), day())
	require.Error(t, d.view(t.Context(), func(q *snapshot) {
		q.Query("SELECT 1 FROM missing").Int()
		q.file.visibilities.get(q, scope)
		require.Empty(t, q.file.visibilities.byScope)
	}))
	require.True(t, visibilityOf(t, d, scope).Job("job-1"))
}
