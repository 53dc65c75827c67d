package outcome

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestGroupToResume(t *testing.T) {
	const label, folder = "the label team=pay", `"pay/*"`
	for name, c := range map[string]struct {
		groups []string
		want   string
	}{
		"the same selection, beside others": {[]string{folder, "", label}, label},
		"the only group":                    {[]string{"", folder, folder}, folder},
		"two other groups":                  {[]string{folder, `"*"`}, ""},
		"only pauses of single jobs":        {[]string{"", ""}, ""},
	} {
		statuses := []jobs.JobStatus{{}} // not paused
		for _, group := range c.groups {
			statuses = append(statuses, jobs.JobStatus{Pause: &jobs.Pause{Group: group}})
		}
		require.Equal(t, c.want, GroupToResume(label, statuses), name)
	}
}

func TestSkippedDependants(t *testing.T) {
	g := job.GraphOf([]job.Job{
		{Name: "extract"},
		{Name: "load", Needs: []job.Need{{Job: "extract"}}},
		{Name: "report", Needs: []job.Need{{Job: "load"}}},
		{Name: "clean", Needs: []job.Need{{Job: "extract", On: job.OnAlways}}},
		{Name: "after-clean", Needs: []job.Need{{Job: "clean"}}},
	})
	selected := func(names ...string) []jobs.JobStatus {
		all := make([]jobs.JobStatus, len(names))
		for i, name := range names {
			all[i].Job.Job.Name = name
		}
		return all
	}
	alreadyPaused := selected("extract", "clean")
	alreadyPaused[0].Paused = true
	require.Equal(t, "the pause also skips the dependent runs of after-clean", SkippedDependants(g, alreadyPaused))
	require.Equal(t, "the pause also skips the dependent runs of load and report", SkippedDependants(g, selected("extract")))
	require.Equal(t, "the pause also skips the dependent runs of report", SkippedDependants(g, selected("extract", "load")))
	require.Empty(t, SkippedDependants(g, selected("report")))
}
