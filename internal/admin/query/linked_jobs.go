package query

import (
	"context"
	"fmt"
	"slices"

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
	stored, err := t.latestDefinitions(ctx, nil, anyJob)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	wanted := slices.Clone(names)
	for name, value := range stored.records {
		if topic.MayContain(value, "needs") {
			wanted = append(wanted, name)
		}
	}
	jobs := map[string]topic.Job{}
	for i := 0; i < len(wanted); i++ {
		j := stored.take(wanted[i])
		if j == nil {
			continue
		}
		jobs[wanted[i]] = *j
		for _, need := range j.Job.Needs {
			wanted = append(wanted, need.Job)
		}
	}
	return jobs, nil
}
