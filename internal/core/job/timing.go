package job

import (
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// Timing is a schedule as a job passes it on to the jobs that follow it (see Job.Follows).
// A job that only runs on request has no Schedule.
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
// of j give in its zone. If the timing has no schedule, only the blackouts remain, which timers obey.
func (c *Compiler) Inherit(j *Job, t Timing) (*schedule.Schedule, *Exclusions, error) {
	zone := c.checker.Zone(t.Timezone)
	if zone.Message != "" {
		return nil, nil, errors.New(zone.Message)
	}
	if t.Schedule == "" {
		x, err := c.exclusions(&Job{Blackouts: j.Blackouts}, zone.location)
		return nil, x, err
	}
	s, err := c.checker.compile(&Job{Schedule: t.Schedule, Seconds: true}, zone.location)
	if err != nil {
		return nil, nil, err
	}
	x, err := c.exclusions(j, zone.location)
	if err != nil {
		return nil, nil, err
	}
	return s, x, nil
}

// MaxFollowers is how many jobs without a schedule may follow each other in a row.
const MaxFollowers = 50

// ReasonUpstreamNotDue, a colon and the name of a job are the reason for skipping a due time that
// the calendars of that job exclude.
const ReasonUpstreamNotDue = "upstream_not_due"

// Among returns a compiler with the same caches whose Followed, DueTimes and Due know the due
// times of jobs that follow others. find returns a job by name, or nil, as Graph.Job does.
func (c *Compiler) Among(find func(name string) *Job) *Compiler {
	return &Compiler{checker: c.checker, find: find}
}

// Followed returns the job that j follows, the one that this follows, and so on. The last one is the
// origin of j's due times, or runs only on request. It returns nil if j follows no job, or if the
// chain leads to a missing job or is longer than MaxFollowers, as a cycle is.
func (c *Compiler) Followed(j *Job) []*Job {
	if c.find == nil {
		return nil
	}
	chain := followed(j, c.find)
	if len(chain) == 0 || len(chain) > MaxFollowers || chain[len(chain)-1].Follows() != "" {
		return nil
	}
	return chain
}

// followed returns the jobs above j as far as they exist, and at most one more than MaxFollowers.
func followed(j *Job, find func(name string) *Job) (chain []*Job) {
	for len(chain) <= MaxFollowers && j.Follows() != "" {
		if j = find(j.Follows()); j == nil {
			break
		}
		chain = append(chain, j)
	}
	return chain
}

// DueTimes returns the schedule of a valid job and its exclusions, or nil if it has no due times. A
// job that follows another has the schedule and zone of the origin, and the exclusions of all jobs
// from there to itself.
func (c *Compiler) DueTimes(j *Job) (*schedule.Schedule, *Exclusions, error) {
	chain := append([]*Job{j}, c.Followed(j)...)
	s, err := c.Schedule(chain[len(chain)-1])
	if err != nil || s == nil {
		return nil, nil, err
	}
	var above *Exclusions
	for _, link := range slices.Backward(chain) {
		x, err := c.exclusions(link, s.Location())
		if err != nil {
			return nil, nil, err
		}
		if above != nil {
			if x == nil {
				x = &Exclusions{zone: s.Location()}
			}
			x.above, x.aboveReason = above, ReasonUpstreamNotDue+": "+link.Follows()
		}
		above = x
	}
	return s, above, nil
}

// Blackouts returns those of a valid job in its own zone. It is for jobs without due times, whose timers obey them.
// A job that follows another has no zone of its own, so it only gets those between two instants.
func (c *Compiler) Blackouts(j *Job) *Exclusions {
	blackouts := j.Blackouts
	if j.Follows() != "" {
		blackouts = slices.DeleteFunc(slices.Clone(blackouts), func(b Blackout) bool { return b.From.IsZero() })
	}
	x, _ := c.exclusions(&Job{Blackouts: blackouts}, c.checker.Zone(j.Timezone).location) // only an invalid job has an error
	return x
}

// exclusions returns the job's own exclusions in a zone. It does not change j.
func (c *Compiler) exclusions(j *Job, zone *time.Location) (*Exclusions, error) {
	return c.checker.calendars.Exclusions(&Job{OnlyOn: j.OnlyOn, ExceptOn: j.ExceptOn, Blackouts: j.Blackouts}, zone)
}
