package query

import (
	"context"
	"fmt"
	"maps"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// LinkedDefinitions is like Definitions, but may leave out the jobs that neither have needs nor are needed.
// It always includes the job of j's name, and those that j needs. Decoding takes most of the time of Definitions.
func (t *Topics) LinkedDefinitions(ctx context.Context, j *job.Job) (map[string]topic.Job, error) {
	names := []string{j.Name}
	for _, need := range j.Needs {
		names = append(names, need.Job)
	}
	return t.linkedDefinitions(ctx, names)
}

// linkedDefinitions returns the named jobs, and those that have needs or are needed.
func (t *Topics) linkedDefinitions(ctx context.Context, names []string) (map[string]topic.Job, error) {
	named := admin.JobFilter{Names: names}.Matcher()
	stored, err := t.latestDefinitionsIf(ctx, nil, func(name string, value []byte) bool {
		return named(name) || topic.MayContain(value, "needs")
	})
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	jobs := stored.takeAll()
	var missing []string
	for _, j := range jobs {
		for _, need := range j.Job.Needs {
			if _, has := jobs[need.Job]; !has {
				missing = append(missing, need.Job)
			}
		}
	}
	needed, err := t.DefinitionsOf(ctx, missing)
	maps.Copy(jobs, needed)
	return jobs, err
}
