package plan

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// DueOf returns when a job is due and which due times are skipped. It is zero for a job without
// due times. With a compiler from Among, it knows those of a job that follows another.
func DueOf(c *job.Compiler, j *job.Job) (Due, error) {
	s, excluded, err := c.DueTimes(j)
	if err != nil {
		return Due{}, fmt.Errorf("reading the due times of job %s: %w", j.Name, err)
	}
	if s == nil {
		return Due{}, nil
	}
	due := Due{Next: s.Next}
	if excluded != nil {
		due.Skipped = func(at time.Time) bool { return excluded.Reason(at) != "" }
	}
	return due, nil
}
