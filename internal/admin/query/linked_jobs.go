package query

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// LinkedDefinitions is like Definitions, but may leave out the jobs that neither have needs nor are needed.
// It always includes the job of j's name, and those that j needs. Decoding takes most of the time of Definitions.
func (t *Topics) LinkedDefinitions(ctx context.Context, j *job.Job) (map[string]topic.Job, error) {
	values := map[string][]byte{}
	err := t.readAll(ctx, t.Names.Jobs(), nil, func(r *kgo.Record) error {
		name := string(r.Key)
		if r.Partition == topic.Partition(name, t.Shards) {
			values[name] = r.Value
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	wanted := []string{j.Name}
	for _, need := range j.Needs {
		wanted = append(wanted, need.Job)
	}
	for name, value := range values {
		if topic.MayContain(value, "needs") {
			wanted = append(wanted, name)
		}
	}
	jobs := map[string]topic.Job{}
	for i := 0; i < len(wanted); i++ {
		name := wanted[i]
		value := values[name]
		if value == nil {
			continue
		}
		delete(values, name) // so that it is decoded once
		stored, err := topic.DecodeJob(value)
		if err != nil {
			continue
		}
		jobs[name] = *stored
		for _, need := range stored.Job.Needs {
			wanted = append(wanted, need.Job)
		}
	}
	return jobs, nil
}
