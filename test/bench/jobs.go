package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// everySecond returns the i-th of the jobs that are due at each full second.
func everySecond(i int) job.Job {
	j := job.Job{
		Name: fmt.Sprintf("tick-%d", i), Schedule: "* * * * * *", Seconds: true, Cluster: "cluster-a",
		CatchUp: job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour},
	}
	j.Command = []string{"/bin/true"}
	return j.WithDefaults()
}

// nightly returns the i-th of many typical nightly jobs.
func nightly(i int) job.Job {
	j := job.Default()
	j.Name = fmt.Sprintf("team-%d/report-%d", i%97, i)
	j.Description = fmt.Sprintf("Report %d of team %d for the morning", i, i%97)
	j.Cluster = "cluster-a"
	j.Schedule = fmt.Sprintf("%d %d * * *", i%60, i/60%24)
	j.Timezone = []string{"UTC", "Europe/Berlin", "America/New_York"}[i%3]
	j.Command = []string{"/bin/sh", "-c", fmt.Sprintf("/opt/reports/bin/build --report %d --format pdf", i)}
	j.Labels = map[string]string{"team": fmt.Sprintf("team-%d", i%97)}
	j.Source = "jobs/reports.yaml"
	return j.WithDefaults()
}

// customer returns the i-th of many HTTP jobs whose call is never made.
func customer(i int) job.Job {
	call := job.Action{HTTP: &job.HTTP{URL: "https://shop.invalid/reports", Body: strconv.Itoa(i)}}
	return job.Job{Name: fmt.Sprint("customer-", i), Cluster: "cluster-a", Schedule: "H 6 29 2 *", Action: call}.WithDefaults()
}
