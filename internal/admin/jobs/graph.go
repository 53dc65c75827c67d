package jobs

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// FollowedGraph returns a graph with j, the job whose due times it follows (job.Job.Follows), the one which that follows,
// and so on, as far as the reader has them. A job without a schedule of its own needs these to compute its due times.
func FollowedGraph(ctx context.Context, from Reader, j *job.Job) (*job.Graph, error) {
	jobs := []job.Job{*j}
	for len(jobs) <= job.MaxFollowers {
		name := jobs[len(jobs)-1].Follows()
		if name == "" || slices.ContainsFunc(jobs, func(known job.Job) bool { return known.Name == name }) {
			break
		}
		above, err := from.Job(ctx, name)
		if errors.As(err, new(*NotFoundError)) {
			break
		}
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, above.Job)
	}
	return job.GraphOf(jobs), nil
}

// Zone returns the time zone in which the due times of j are read and shown. For a job that
// follows another, it is the zone of the job that has the schedule.
func Zone(ctx context.Context, from Reader, j *job.Job) (*time.Location, error) {
	g, err := FollowedGraph(ctx, from, j)
	if err != nil {
		return nil, err
	}
	if above := job.NewCompiler().Among(g.Job).Followed(j); len(above) > 0 {
		j = above[len(above)-1]
	}
	return periods.ZoneOf(j)
}

// GraphOf returns the graph of the dependencies between the listed jobs.
func GraphOf(jobs []JobStatus) *job.Graph {
	return job.NewGraph(func(yield func(*job.Job) bool) {
		for i := 0; i < len(jobs) && yield(&jobs[i].Job.Job); {
			i++
		}
	})
}

// GraphOfRecords returns the graph of the dependencies between stored jobs.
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
