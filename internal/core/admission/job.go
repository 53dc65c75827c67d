package admission

import (
	"cmp"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// Grace is how late a due time may be without counting as missed. It is longer than a take-over.
	Grace = 10 * time.Second
	// MaxQueued bounds the runs that wait for a place, and with each the unfinished runs on a host. Requested
	// runs of a job with overlap: allow are only bounded by job.MaxUnfinished.
	MaxQueued = 100
	// sharedRoom is the number of unfinished runs from which a host gets a child only if it has none. The
	// rest is kept for a child and a parent for each host, so that hosts that hang take no room from the others.
	sharedRoom = job.MaxUnfinished - 2*job.MaxHosts
	// MaxFired is the number of unfinished runs from which timers stay pending. The rest is for the schedule.
	MaxFired = job.MaxUnfinished * 4 / 5
	// unlimited is more places than a job can have runs.
	unlimited = math.MaxInt32
)

// Job is a job as it is now.
type Job struct {
	Def *job.Job
	// Except has its calendars and blackouts, and may be nil.
	Except *job.Exclusions
	Paused bool
	// PausedUntil is the first due time that the pause does not skip, or zero. A shard may learn of
	// a pause after its end, if the request has waited for a scheduler.
	PausedUntil time.Time
	// Skip is a due time that is treated as if the job were paused, or zero.
	Skip time.Time
	// Obstacle is in the way of all its runs, as a hold is. Released is when the last one has ended, or zero.
	Obstacle run.Obstacle
	Released time.Time
	// Jumped is when the clock has last jumped ahead or the machine has woken up, or zero.
	Jumped time.Time
	// ClockDelay is the last period in which the shard has waited for its clock, or zero. No limit of waiting counts it.
	ClockDelay run.Range
	// Active is how many of job.MaxUnfinished its runs have taken.
	Active int
	// LastRan is the newest due time that has run to its end. It matters only while a run has no worker.
	LastRan time.Time
	// NextTimer is the earliest start that timers.rate allows.
	NextTimer time.Time
	// Lead and BatchWindow are those of the shard.
	Lead, BatchWindow time.Duration
}

// Uncontended reports whether so many unfinished runs are in nobody's way. Decide then needs only
// those that wait.
func (j *Job) Uncontended(unfinished int) bool {
	return j.Def.Each == "" && unfinished <= min(j.places(false), j.maxUnfinished(false))
}

// KeepsAllDueTimes reports whether the job's due times stay undecided while its queue is full, because catch_up: all
// asks for each of them. max_unfinished and overlap: replace ask for skips.
func KeepsAllDueTimes(def *job.Job) bool {
	hostsRunFreely := def.Each != "" && def.Overlap == job.OverlapAllow
	return def.CatchUp.Policy == job.CatchUpAll && def.MaxUnfinished == 0 && def.Overlap != job.OverlapReplace && !hostsRunFreely
}

// QueueLength returns how many runs that compete may be unfinished before a further due time is skipped as
// queue_full. With each, it is for the host that is furthest ahead, and leaves room for the others to be slower.
func (j *Job) QueueLength(hosts int) int {
	if j.Def.Each != "" {
		return min(MaxQueued*3/4, max(sharedRoom/(hosts+1)-1, 2))
	}
	return min(MaxQueued+j.places(false), job.MaxUnfinished)
}

// DispatchAt returns from when an attempt that is planned for start may be dispatched. A run takes
// no permit ahead of its time, and does not fan out before it is known which hosts there are then.
func (j *Job) DispatchAt(start time.Time) time.Time {
	if j.Def.Lock != "" || j.Def.Each != "" {
		return start
	}
	return j.stageAt(start)
}

func (j *Job) stageAt(start time.Time) time.Time { return start.Truncate(j.BatchWindow).Add(-j.Lead) }

// places returns how many runs may be in progress on a host.
func (j *Job) places(child bool) int {
	switch {
	case !child:
		return cmp.Or(j.Def.AtOnce(), unlimited)
	case j.Def.Overlap == job.OverlapAllow:
		return cmp.Or(j.Def.MaxParallel, unlimited)
	}
	return 1
}

// maxUnfinished returns how many runs may wait or be in progress on a host.
func (j *Job) maxUnfinished(child bool) int {
	switch {
	case child:
		return min(cmp.Or(j.Def.MaxUnfinished, MaxQueued), MaxQueued)
	case j.Def.Each != "":
		return job.MaxUnfinished
	}
	return cmp.Or(j.Def.MaxUnfinished, job.MaxUnfinished)
}
