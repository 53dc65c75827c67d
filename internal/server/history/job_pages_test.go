package history_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// TestLaterPagesOfManyJobsDoNotCountAgain adds a job after the first page, which another count would find.
func TestLaterPagesOfManyJobsDoNotCountAgain(t *testing.T) {
	const jobs = 1001
	l := &log{where: map[string]int{}}
	add := func(i int) {
		j := job.Job{Name: fmt.Sprintf("job-%04d", i), Cluster: "c1"}
		j.Command = []string{"true"}
		value, err := topic.EncodeJob(topic.Job{AppliedAt: noon(), Job: j.WithDefaults()})
		require.NoError(t, err)
		l.add(names().Jobs(), topic.Partition(j.Name, shards), j.Name, value, noon(), 0)
	}
	for i := range jobs {
		add(i)
	}
	d := open(t, fresh(t, t.TempDir()))
	fold(t, d, l.partitions)
	search := func(after string, countOnce bool) history.JobPage {
		page, err := d.SearchJobs(t.Context(), history.JobSearch{After: after, Limit: 500, CountOnce: countOnce}, noon())
		require.NoError(t, err)
		return page
	}
	once, each := search("", true), search("", false)
	add(jobs)
	fold(t, d, l.partitions)

	require.Equal(t, jobs+1, search(each.Next, false).Total)
	second := search(once.Next, true)
	last := search(second.Next, true)
	require.Equal(t, []int{jobs, jobs, jobs}, []int{once.Total, second.Total, last.Total})
	require.Equal(t, "job-0500", second.Jobs[0].Job.Job.Name)
	require.Len(t, last.Jobs, 2)
	require.Empty(t, last.Next)
}
