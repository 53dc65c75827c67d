package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// FollowedGraph returns the graph of j, the job whose due times it has (job.Job.Follows), and so on, as
// far as the reader has them. It reads nothing if j follows no job.
func FollowedGraph(ctx context.Context, from Reader, j *job.Job) (*job.Graph, error) {
	jobs := []job.Job{*j}
	for len(jobs) <= job.MaxFollowers {
		name := jobs[len(jobs)-1].Follows()
		if name == "" || slices.ContainsFunc(jobs, func(known job.Job) bool { return known.Name == name }) {
			break
		}
		above, err := from.Job(ctx, name)
		if errors.As(err, new(*NoJobError)) {
			break
		}
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, above.Job)
	}
	return job.GraphOf(jobs), nil
}

// JobZone is like ZoneOf, and returns the inherited zone of a job that follows another.
func JobZone(ctx context.Context, from Reader, j *job.Job) (*time.Location, error) {
	g, err := FollowedGraph(ctx, from, j)
	if err != nil {
		return nil, err
	}
	if above := job.NewCompiler().Among(g.Job).Followed(j); len(above) > 0 {
		j = above[len(above)-1]
	}
	return ZoneOf(j)
}
