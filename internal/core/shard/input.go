package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// TimersLoaded gives a shard what its partition of timer-state has.
type TimersLoaded struct {
	Store  *timer.Store
	Parked jobstate.ParkedByJob
	Cursor timer.Cursor
}

// NoTimers returns the TimersLoaded of an empty partition.
func NoTimers() TimersLoaded {
	return TimersLoaded{Store: &timer.Store{}, Parked: jobstate.ParkedByJob{}}
}

// TimersRead has further records of the timers topic: the shard's own requests, and the markers. Next is how
// far each partition is read. With them, the shard has all that was in the log at AsOf, by its own clock.
type TimersRead struct {
	Records []*timer.Record
	Next    map[int32]int64
	AsOf    time.Time
}

// Input is information for a shard.
type Input interface{ input() }

// JobChanged is a record of the jobs topic. A nil Job is a tombstone. Replayed
// means that an earlier owner has handled the record, so the state already
// contains the consequences. The shard keeps neither Job nor its labels beyond the Step.
type JobChanged struct {
	Name      string
	Job       *job.Job
	AppliedAt time.Time
	Replayed  bool
}

// JobsLoaded means that the jobs topic was read to its end during a take-over.
// The shard makes no decisions before.
type JobsLoaded struct{}

// Requested is a record of the commands topic.
type Requested struct{ Request run.Request }

// Reported is a worker's event or a signal, with its offset. The shard ignores other
// events.
type Reported struct {
	Event  run.Event
	Offset int64
}

// EventsRead means that the shard has received every event before the offset
// Next.
type EventsRead struct{ Next int64 }

// Refused means that the shell could not enqueue a run of the last Step, with
// the reason. The rest of the Step was committed.
type Refused struct {
	Run    run.Run
	Reason string
}

// SetAside sets a job aside, with the reason.
type SetAside struct{ Job, Reason string }

// WasAside means that the last owner had set a job aside. It follows JobsLoaded.
type WasAside struct{ Job string }

// ClusterClosed means that runs cannot be put on the queues of a cluster, with
// the reason. Without a reason, it means that they can again.
type ClusterClosed struct{ Cluster, Reason string }

// Heartbeats is a membership snapshot: the state of all workers according to their heartbeats at one
// moment. The shard gets it after all events that were written before this
// moment. So when a membership snapshot says that a worker is gone, no report of this worker
// is missing.
//
// The fields are those of dispatch.Snapshot. Intake sets Committed.
type Heartbeats struct {
	Workers []member.Member
	Deaf    bool
	Search  *dispatch.Search

	Asked, LanesRead, Committed time.Duration
}

// ClockSeen is what the owner has seen of its clock. It comes with the first Step after each change.
type ClockSeen struct{ Evidence wallclock.Evidence }

// Stopping means that the owner is about to stop. The shard saves its states and the position of its timers.
type Stopping struct{}

// MaxSaves is how often an owner that stops repeats Stopping while events arrive, such as those of its own last Step. If
// unread events expire, the next owner must assume that they were starts. Workers that go on would keep it from ever stopping.
const MaxSaves = 5

// Unreadable is a record that could not be decoded. If it is from the jobs
// topic, Job is the name of its job.
type Unreadable struct {
	Letter   run.DeadLetter
	Job      string
	Replayed bool
}

func (JobChanged) input() {}

func (JobsLoaded) input() {}

func (Requested) input() {}

func (Reported) input() {}

func (EventsRead) input() {}

func (Refused) input() {}

func (SetAside) input() {}

func (WasAside) input() {}

func (ClusterClosed) input() {}

func (Heartbeats) input() {}

func (ClockSeen) input() {}

func (Stopping) input() {}

func (Unreadable) input() {}

func (TimersLoaded) input() {}

func (TimersRead) input() {}
