package model

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// DefinitionOf decodes a definition from the table contents.
func DefinitionOf(body []byte) (job.Job, error) {
	r, err := topic.DecodeJob(body)
	if err != nil {
		return job.Job{}, fmt.Errorf("reading a definition: %w", err)
	}
	return r.Job, nil
}
