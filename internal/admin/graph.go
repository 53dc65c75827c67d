package admin

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// GraphOf returns the graph of a list of jobs.
func GraphOf(jobs []JobStatus) *job.Graph {
	return job.NewGraph(func(yield func(*job.Job) bool) {
		for i := 0; i < len(jobs) && yield(&jobs[i].Job.Job); {
			i++
		}
	})
}

// GraphOfRecords returns the graph of the jobs in records.
func GraphOfRecords(records map[string]topic.Job) *job.Graph {
	return job.NewGraph(func(yield func(*job.Job) bool) {
		for _, r := range records {
			if !yield(&r.Job) {
				return
			}
		}
	})
}

// ScheduleText says when a job is due: its schedule, "after extract" if it follows that job, or ""
// if it runs only on request.
func ScheduleText(j *job.Job) string {
	if upstream := j.Follows(); upstream != "" {
		return "after " + upstream
	}
	return j.Schedule
}
