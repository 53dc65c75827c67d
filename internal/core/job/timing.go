package job

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// Timing is a schedule as a job passes it on to the jobs that follow it (see Job.Follows).
// A job that only runs on request has no Schedule.
type Timing struct {
	// Schedule is in canonical form, so it does not depend on the job's name.
	Schedule string `json:"schedule,omitempty" bound:"maxReason"`
	Timezone string `json:"timezone,omitempty" bound:"maxWho"`
}

// TimingOf returns the timing of a schedule, which may be nil.
func TimingOf(s *schedule.Schedule) Timing {
	if s == nil {
		return Timing{}
	}
	return Timing{Schedule: s.String(), Timezone: s.Location().String()}
}

// Excluded has the calendars and blackouts of one job, as it passes them on to the jobs that follow it.
type Excluded struct {
	OnlyOn    []Calendar `json:"only_on,omitempty"`
	ExceptOn  []Calendar `json:"except_on,omitempty"`
	Blackouts []Blackout `json:"blackouts,omitempty"`
}

// Job returns a job that has only these fields.
func (e Excluded) Job() *Job {
	return &Job{OnlyOn: e.OnlyOn, ExceptOn: e.ExceptOn, Blackouts: e.Blackouts}
}

func (e Excluded) isEmpty() bool { return len(e.OnlyOn)+len(e.ExceptOn)+len(e.Blackouts) == 0 }

// Excluded returns the calendars and blackouts of j.
func (j *Job) Excluded() Excluded { return Excluded{j.OnlyOn, j.ExceptOn, j.Blackouts} }

// MaxInherited limits the bytes of the calendars and blackouts that a job inherits, because its state
// is one record. Those of any one job fit.
const MaxInherited = MaxRecord

// PassOn returns what the followers of a job inherit: what that has inherited, and its own calendars
// and blackouts. It leaves those out if they are a repetition, or if they exceed MaxInherited.
func PassOn(inherited []Excluded, own Excluded) []Excluded {
	repeated := slices.ContainsFunc(inherited, func(e Excluded) bool { return reflect.DeepEqual(e, own) })
	if own.isEmpty() || repeated {
		return inherited
	}
	all := slices.Concat(inherited, []Excluded{own})
	if SizeOfExcluded(all) > MaxInherited {
		return inherited
	}
	return all
}

// SizeOfExcluded returns about how many bytes calendars and blackouts take in a record.
func SizeOfExcluded(all []Excluded) (size int) {
	for _, e := range all {
		encodedSizes(e.Job(), "", func(_ string, n int) { size += n })
	}
	return size
}

// Inherit returns the due times of a follower: the schedule of a timing, and the exclusions of j and of the
// jobs that it follows. If the timing has no schedule, only the blackouts of j remain, which timers obey.
func (c *Compiler) Inherit(j *Job, t Timing, followed []Excluded) (*schedule.Schedule, *Exclusions, error) {
	zone := c.checker.Zone(t.Timezone)
	if zone.Message != "" {
		return nil, nil, errors.New(zone.Message)
	}
	if t.Schedule == "" {
		x, err := c.exclusions(Excluded{Blackouts: j.Blackouts}, zone.location)
		return nil, x, err
	}
	return c.InheritIn(zone.location, j, t.Schedule, followed)
}

// InheritIn is like Inherit, for a schedule in canonical form and a zone that need not have a name.
func (c *Compiler) InheritIn(zone *time.Location, j *Job, canonical string, followed []Excluded) (*schedule.Schedule, *Exclusions, error) {
	s, err := c.checker.compile(&Job{Schedule: canonical, Seconds: true}, zone)
	if err != nil {
		return nil, nil, err
	}
	return c.exclude(s, j, followed)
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
	for name := j.Follows(); name != "" && len(chain) <= MaxFollowers; {
		above := find(name) // assigning it to j would move the job of every caller to the heap
		if above == nil {
			break
		}
		chain, name = append(chain, above), above.Follows()
	}
	return chain
}

// DueTimes returns the schedule of a valid job and its exclusions, or nil if it has no due times. A
// job that follows another has the schedule and zone of the origin, and the exclusions of all jobs
// from there to itself.
func (c *Compiler) DueTimes(j *Job) (*schedule.Schedule, *Exclusions, error) {
	origin := j
	var followed []Excluded
	for _, origin = range c.Followed(j) {
		followed = append(followed, origin.Excluded())
	}
	s, err := c.Schedule(origin)
	if err != nil || s == nil {
		return nil, nil, err
	}
	return c.exclude(s, j, followed)
}

// exclude returns s with the exclusions of j and of the jobs that it follows.
func (c *Compiler) exclude(s *schedule.Schedule, j *Job, followed []Excluded) (*schedule.Schedule, *Exclusions, error) {
	x, err := c.exclusions(j.Excluded(), s.Location())
	if err != nil {
		return nil, nil, err
	}
	for _, e := range followed {
		if e.isEmpty() {
			continue
		}
		above, err := c.exclusions(e, s.Location())
		if err != nil {
			return nil, nil, err
		}
		x = cmp.Or(x, &Exclusions{zone: s.Location()})
		x.above, x.aboveReason = append(x.above, above), ReasonUpstreamNotDue+": "+j.Follows()
	}
	return s, x, nil
}

// Blackouts returns those of a valid job in its own zone. It is for jobs without due times, whose timers obey them.
// A job that follows another has no zone of its own, so it only gets those between two instants.
func (c *Compiler) Blackouts(j *Job) *Exclusions {
	blackouts := j.Blackouts
	if j.Follows() != "" {
		blackouts = slices.DeleteFunc(slices.Clone(blackouts), func(b Blackout) bool { return b.From.IsZero() })
	}
	x, _ := c.exclusions(Excluded{Blackouts: blackouts}, c.checker.Zone(j.Timezone).location) // only an invalid job has an error
	return x
}

// exclusions compiles e in a zone.
func (c *Compiler) exclusions(e Excluded, zone *time.Location) (*Exclusions, error) {
	return c.checker.calendars.Exclusions(e.Job(), zone)
}
