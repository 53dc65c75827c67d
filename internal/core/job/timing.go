package job

import (
	"errors"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// Timing is a schedule as a job passes it on to the jobs that follow it (see Job.Follows).
// It is zero for a job that only runs on request.
type Timing struct {
	// Schedule is in canonical form, so it does not depend on the job's name.
	Schedule string `json:"schedule,omitempty"`
	Timezone string `json:"timezone,omitempty"`
}

// TimingOf returns the timing of a schedule, which may be nil.
func TimingOf(s *schedule.Schedule) Timing {
	if s == nil {
		return Timing{}
	}
	return Timing{Schedule: s.String(), Timezone: s.Location().String()}
}

// Inherit returns the schedule of a timing, and the exclusions that the calendars and blackouts
// of j give in its zone. Both are nil if the timing is zero.
func (c *Compiler) Inherit(j *Job, t Timing) (*schedule.Schedule, *Exclusions, error) {
	if t.Schedule == "" {
		return nil, nil, nil
	}
	zone := c.checker.zone(t.Timezone)
	if zone.message != "" {
		return nil, nil, errors.New(zone.message)
	}
	s, err := c.checker.compile(&Job{Schedule: t.Schedule, Seconds: true}, zone.location)
	if err != nil {
		return nil, nil, err
	}
	x, err := c.checker.calendars.Exclusions(&Job{OnlyOn: j.OnlyOn, ExceptOn: j.ExceptOn, Blackouts: j.Blackouts}, zone.location)
	if err != nil {
		return nil, nil, err
	}
	return s, x, nil
}
