package job

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// Compile returns the job's schedule, or nil if the job has none and only runs
// on request. If the expression is wrong, the error wraps a *schedule.Error.
func (j Job) Compile() (*schedule.Schedule, error) {
	if j.Schedule == "" {
		return nil, nil
	}
	name := j.Timezone
	if name == "" {
		name = DefaultZone
	}
	location, err := tzdata.Load(name)
	if err != nil {
		return nil, fmt.Errorf("loading time zone %q of job %s: %w", name, j.Name, err)
	}
	s, err := j.compileIn(location)
	if err != nil {
		return nil, fmt.Errorf("reading schedule %q of job %s: %w", j.Schedule, j.Name, err)
	}
	return s, nil
}

// compileIn parses the expression in the given time zone.
func (j Job) compileIn(location *time.Location) (*schedule.Schedule, error) {
	return schedule.Parse(j.Schedule, schedule.Options{Seconds: j.Seconds, Location: location, Key: j.Name})
}
