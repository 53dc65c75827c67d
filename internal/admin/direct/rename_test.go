package direct_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

func TestPlanWarnsOfRenames(t *testing.T) {
	const overlaps, stays = "could overlap with runs under the new name", "both would run"
	ann := newWorld(t).mutator().As(editor("ann"))
	skip := backup()
	skip.Source, skip.Overlap = "/jobs/a.yaml", job.OverlapSkip
	allow := skip
	allow.Name, allow.Source, allow.Overlap = "ping", "/other/a.yaml", job.OverlapAllow
	_, err := ann.Apply(t.Context(), edits.JobSet{Jobs: []job.Job{skip.WithDefaults(), allow.WithDefaults()}}, false)
	require.NoError(t, err)
	for name, c := range map[string]struct {
		old   job.Job
		edit  func(*job.Job)
		prune []string
		want  string
	}{
		"only the name":      {skip, func(*job.Job) {}, []string{"/jobs"}, overlaps},
		"and the schedule":   {skip, func(j *job.Job) { j.Schedule = "@hourly" }, []string{"/jobs"}, overlaps},
		"and the command":    {skip, func(j *job.Job) { j.Command = []string{"false"} }, []string{"/jobs"}, overlaps},
		"and the file":       {skip, func(j *job.Job) { j.Source = "/jobs/b.yaml" }, []string{"/jobs"}, overlaps},
		"without prune":      {allow, func(*job.Job) {}, nil, stays},
		"overlap is allowed": {allow, func(*job.Job) {}, []string{"/other"}, ""},
		"max_parallel":       {allow, func(j *job.Job) { j.MaxParallel = 2 }, []string{"/other"}, overlaps},
		"another job":        {skip, func(j *job.Job) { j.Schedule, j.Command = "@hourly", []string{"false"} }, []string{"/jobs"}, ""},
		"a copy elsewhere":   {skip, func(j *job.Job) { j.Source = "/more/b.yaml" }, nil, ""},
	} {
		renamed := c.old
		renamed.Name = "a-new-name"
		c.edit(&renamed)
		f, err := ann.Plan(t.Context(), edits.JobSet{Jobs: []job.Job{renamed.WithDefaults()}, Prune: c.prune}, plan.Window{From: time.Now(), To: time.Now().Add(time.Hour)})
		require.NoError(t, err, name)
		if c.want == "" {
			require.Empty(t, f.Jobs[0].Warning, name)
			continue
		}
		require.Contains(t, f.Jobs[0].Warning, c.want, name)
		require.Equal(t, c.old.Name, f.Jobs[0].RenamedFrom, name)
	}
}
