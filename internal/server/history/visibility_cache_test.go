package history

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func visibilityOf(t *testing.T, d *DB, scope access.Scope) *Visibility {
	t.Helper()
	v, err := d.Visibility(access.With(t.Context(), access.Principal{Role: access.Viewer, Scope: scope}))
	require.NoError(t, err)
	return v
}

func loadedVisibility(t *testing.T, d *DB, scope access.Scope) (v *Visibility) {
	t.Helper()
	require.NoError(t, d.view(t.Context(), func(q *snapshot) (err error) {
		v, err = new(visibilityCache).get(q, scope)
		return err
	}))
	return v
}

func teamJob(number int, team string) job.Job {
	return job.Job{Name: fmt.Sprint("job-", number), Cluster: "c1", Labels: map[string]string{"team": team}, Action: job.Action{Command: []string{"x"}}}
}

func TestUpdatedVisibilityEqualsALoadedOne(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	red, random := map[string]string{"team": "red"}, rand.New(rand.NewPCG(1, 2))
	for step := range 150 {
		j := teamJob(random.IntN(30), []string{"red", "blue"}[random.IntN(2)])
		if random.IntN(4) == 0 {
			foldIn(t, d, "belfry.jobs", j.Name, nil, nil)
		} else {
			appliedJob(t, d, j, day().Add(time.Duration(step)*time.Minute))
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
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	scope := access.Scope{Labels: map[string]string{"team": "red"}}
	for i := range 100 {
		appliedJob(t, d, teamJob(i, "red"), day())
	}
	before := visibilityOf(t, d, scope)
	appliedJob(t, d, teamJob(1, "blue"), day().Add(time.Hour))
	after := visibilityOf(t, d, scope)
	require.Same(t, before.jobs["job-0"], after.jobs["job-0"])
	require.True(t, before.Job("job-1"))
	require.False(t, after.Job("job-1"))
}
