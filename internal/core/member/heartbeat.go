package member

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Role is the kind of a member.
type Role string

// The roles.
const (
	RoleScheduler Role = "scheduler"
	RoleWorker    Role = "worker"
)

// The time between two heartbeats of a member, and the number of one scheduler's heartbeats after which
// others act if there was none of the member (docs/internals/protocol.md, heartbeat).
const (
	SchedulerEvery = 500 * time.Millisecond
	WorkerEvery    = time.Second
	// IdleEvery replaces both in an idle `belfry up`. It is shorter than every time after which a member
	// counts as out of touch, so readers need not know which interval applies.
	IdleEvery = 2 * time.Second

	// ControlFresh is the longest time for which a worker may start runs after it last knew
	// that it had read control to its end.
	ControlFresh = 2500 * time.Millisecond

	// SchedulerGone: its shards are taken over.
	SchedulerGone = 4
	// WorkerSilent: the runs it holds unstarted are placed again.
	WorkerSilent = 10
	// WorkerGone: the runs it started are lost.
	WorkerGone = 60
	// WorkerMissed: enough for the other lanes, once one says that it is silent or gone.
	WorkerMissed = 3

	// ReplacedSnapshots is the number of membership snapshots that must show a new incarnation of a worker before
	// the runs of the old incarnation are taken away. The new incarnation may be a second process under the
	// same name; this gives the first process time to hear of it.
	ReplacedSnapshots = 5
)

// Heartbeat is a member's heartbeat, a record in the members topic, keyed by
// member ID.
type Heartbeat struct {
	V           int       `json:"v"`
	ID          string    `json:"id" bound:"maxWho"`
	Role        Role      `json:"role" bound:"word"`
	Incarnation int64     `json:"incarnation" bound:"count"`
	Seq         int64     `json:"seq" bound:"math.MaxInt64"`
	At          time.Time `json:"at"`
	Host        string    `json:"host,omitempty" bound:"maxWho"`
	Version     string    `json:"version,omitempty" bound:"maxWho"`
	StartedAt   time.Time `json:"started_at,omitzero"`
	// Zones is the version of the member's time zone data; empty if it is not told.
	Zones string `json:"zones,omitempty" bound:"word"`

	// Reads is the newest version of jobs and runs that the member reads. Use CanRead, because
	// earlier releases do not tell.
	Reads int `json:"reads,omitzero" bound:"small"`

	// Lanes is the number of lanes in which the member sends heartbeats: the first partitions of the
	// topic. 0, in heartbeats of earlier releases, means one.
	Lanes int `json:"lanes,omitzero" bound:"small"`

	// Expiring has the settings of the member that expire soon or have expired.
	Expiring []expiry.End `json:"expiring,omitempty" bound:"expiry.MaxReported"`

	// Down has the optional parts of the member that do not work.
	Down []DownPart `json:"down,omitempty" bound:"member.MaxDownParts"`

	// Leaving says that this is the member's last heartbeat.
	Leaving bool `json:"leaving,omitzero"`
	// Died says that the member did not send it itself: it has died, and so has everything
	// that it had started.
	Died bool `json:"died,omitzero"`

	// Shards are those a scheduler owns at this moment.
	Shards []int32 `json:"shards,omitempty" bound:"maxPartitions,partition"`

	// Closed lists clusters on whose queues this scheduler can put nothing, the first by name.
	// ClosedMore is the number of those that are not listed.
	Closed     []Closed `json:"closed,omitempty" bound:"MaxListed"`
	ClosedMore int      `json:"closed_more,omitzero" bound:"count"`
	// Drains lists the drained workers that the shards of this scheduler remember.
	Drains []Drain `json:"drains,omitempty" bound:"member.MaxDrains"`
	// LateStarts lists the latest late starts that this scheduler has seen.
	LateStarts []LateStart `json:"late_starts,omitempty" bound:"member.MaxLateStarts"`
	// ClockJump is the latest jump of this scheduler's clock within a day, or nil.
	ClockJump *ClockJump `json:"clock_jump,omitzero" required:"false"`
	// ClockDoubt is nil unless this scheduler waits because its time may be wrong.
	ClockDoubt *ClockDoubt `json:"clock_doubt,omitzero" required:"false"`
	// BrokerTime is what the clock of Kafka's brokers showed at At, or zero if this scheduler does not know.
	BrokerTime time.Time `json:"broker_time,omitzero" required:"false"`
	// Outvoted says that this scheduler owns no shards because its clock is wrong. Leaving is set too, for earlier releases.
	Outvoted bool `json:"outvoted,omitzero" required:"false"`
	// ClockWait and Loss are those of all shards of this scheduler.
	ClockWait ClockWait `json:"clock_wait,omitzero" required:"false"`
	Loss      Loss      `json:"loss,omitzero" required:"false"`
	// JobFiles is nil unless this scheduler watches job files that it does not apply.
	JobFiles *JobFiles `json:"job_files,omitempty"`
	// NoTimerTopics says that this scheduler finds no topics for timers, and may not create them.
	NoTimerTopics bool `json:"no_timer_topics,omitzero" required:"false"`
	// TimersWait says that it has jobs with timers, and cannot read those.
	TimersWait bool `json:"timers_wait,omitzero" required:"false"`

	// The other fields are those of workers. Held and Started list the runs that the worker
	// holds, by their keys ("ID:fence").
	Cluster string `json:"cluster,omitempty" bound:"job.MaxCluster"`
	// Temporary says that jobs with each do not wait for this worker once it is gone.
	Temporary bool `json:"temporary,omitzero" required:"false"`
	// ChecksStarts says that the worker reads control after it has announced a start. Without that, it
	// can start an attempt twice if its machine is paused.
	ChecksStarts bool `json:"checks_starts,omitzero" required:"false"`
	// Drained says that the worker knows that it is drained, and Stopping that it was told to stop. In both
	// cases it starts no further run, and its commands go on.
	Drained  bool `json:"drained,omitzero" required:"false"`
	Stopping bool `json:"stopping,omitzero" required:"false"`
	// Executors are the kinds of actions that the worker carries out. Isolations says the same
	// for releases that know only commands. Offer writes both, and Kinds reads them.
	Executors  []job.Kind      `json:"executors,omitempty" bound:"maxExecutors,word"`
	Isolations []job.Isolation `json:"isolations,omitempty" bound:"maxNotify,word"`
	// Unhealthy says by kind what is wrong with the executors that the worker does not offer at present.
	Unhealthy map[string]string `json:"unhealthy,omitempty" bound:"unhealthy"`
	// Labels are what the runs_on of jobs is matched against.
	Labels map[string]string `json:"labels,omitempty" bound:"workerLabels"`
	// CallExecutors are those of Executors whose runs take the slots in Calls, from both queues.
	CallExecutors []job.Kind `json:"call_executors,omitempty" bound:"maxExecutors,word"`
	Calls         Slots      `json:"calls,omitzero"`
	Runs          Slots      `json:"runs,omitzero"`
	Retries       Slots      `json:"retries,omitzero"`
	// Heavy is what the worker has for runs of class heavy, from both queues. If it is zero,
	// these runs take the slots of their queue.
	Heavy   Slots    `json:"heavy,omitzero"`
	Held    []string `json:"held,omitempty" bound:"maxHeld,key"`
	Started []string `json:"started,omitempty" bound:"maxHeld,key"`
	// MemoryPressure says that the worker holds commands back because its host is short of memory.
	MemoryPressure bool `json:"memory_pressure,omitzero"`
	// ClaimsDenied says that the worker cannot claim runs, because Kafka denies it a right.
	ClaimsDenied bool `json:"claims_denied,omitzero" required:"false"`
	// OutputDenied says that Kafka has denied the worker's latest write of a run's output.
	OutputDenied bool `json:"output_denied,omitzero" required:"false"`
	// OverBudget has the first of the jobs that have lately lost output, because they print more than their budget.
	OverBudget []string `json:"over_budget,omitempty" bound:"member.MaxLimitedJobs,job.MaxName"`
	// Daemons has the first of the jobs whose daemons pile up on the worker.
	Daemons []JobDaemons `json:"daemons,omitempty" bound:"member.MaxLimitedJobs"`
	// Unlisted is the number of runs that the worker holds beside those listed by key. If it is
	// not 0, no reader may conclude that the worker does not hold a run.
	Unlisted int `json:"unlisted,omitzero" bound:"count"`
	// Claims lists the runs by the numbers of their claims instead. Unlisted then counts all of
	// them, for the sake of readers that know only keys.
	Claims run.Claims `json:"claims,omitzero"`
	// Previous repeats what earlier incarnations announced in their last heartbeats. Compaction replaces
	// those with this one, and a scheduler that starts after that would dispatch their runs again.
	Previous []Announcement `json:"previous,omitempty" bound:"member.MaxPrevious"`
	// EndedFrom is the First of the worker's Restarts. An incarnation before it may still be running commands.
	EndedFrom int64 `json:"ended_from,omitzero" required:"false" bound:"count"`

	Unknown map[string]any `json:",embed"`
}

// JobDaemons describes the living daemons that the runs of a job have left on a worker.
type JobDaemons struct {
	Job string `json:"job" bound:"job.MaxName"`
	// Runs is the number of runs that have left them.
	Runs int `json:"runs" bound:"count"`
	// Programs has their first names, as in "nginx, ssh-agent".
	Programs string `json:"programs" bound:"maxText"`
}

// MaxHealthText bounds a value of Heartbeat.Unhealthy, in bytes.
const MaxHealthText = 400

// Closed is a cluster whose runs wait, and the reason.
type Closed struct {
	Cluster string `json:"cluster" bound:"job.MaxCluster"`
	Reason  string `json:"reason" bound:"word"`
}

// Slots is what a worker has for one queue.
type Slots struct {
	Total      int     `json:"total" bound:"count"`
	Free       int     `json:"free" bound:"count"`
	Partitions []int32 `json:"partitions,omitempty" bound:"maxPartitions,partition"`
	// Limited has the jobs for which the free slots are not free, those with the most waiting runs first.
	Limited []LimitedJob `json:"limited,omitempty" bound:"member.MaxLimitedJobs"`
	// Spare is how many jobs without a run in progress could start one although no slot is free.
	Spare int `json:"spare,omitzero" required:"false" bound:"count"`
	// Stuck has the jobs whose runs seem to hang, the one with the oldest run first.
	Stuck []StuckJob `json:"stuck,omitempty" bound:"member.MaxLimitedJobs"`
	// Unused counts the slots that are not free only because the next run lacks memory or processors.
	Unused int `json:"unused,omitzero" bound:"count"`
	// A worker on which runs wait tells how fast its slots change hands, in milliseconds. LastStart is
	// how long ago it gave out a slot. Turnover is the time in which it gave out its latest Total+1.
	// Zero means that it is not known.
	LastStart int64 `json:"last_start_ms,omitzero" bound:"count"`
	Turnover  int64 `json:"turnover_ms,omitzero" bound:"count"`
}

// AheadOfBrokers returns how far the sender's clock is ahead of the brokers', or zero if it does not know.
func (b *Heartbeat) AheadOfBrokers() time.Duration {
	if b.BrokerTime.IsZero() {
		return 0
	}
	return b.At.Sub(b.BrokerTime)
}

// CanRead reports whether the member reads jobs and runs of a version.
func (b *Heartbeat) CanRead(version int) bool { return version <= max(b.Reads, job.Version2) }

// Offer sets the kinds of actions that the worker carries out.
func (b *Heartbeat) Offer(kinds []job.Kind) {
	b.Executors, b.Isolations = kinds, nil
	if slices.Contains(kinds, job.KindMicroVM) {
		b.Isolations = []job.Isolation{job.IsolationMicroVM}
	}
}

// Kinds returns the kinds of actions that the worker carries out. A worker that names no
// executors runs commands: on its host, and in its isolations.
func (b *Heartbeat) Kinds() []job.Kind {
	if len(b.Executors) > 0 {
		return b.Executors
	}
	kinds := []job.Kind{job.KindExec}
	for _, i := range b.Isolations {
		kinds = append(kinds, job.Kind(i))
	}
	return kinds
}

// Staged returns the number of listed runs whose start the worker has not announced.
func (b *Heartbeat) Staged() int { return b.count(b.Held, b.Claims.Held) }

// Running returns the number of listed runs whose start the worker has announced.
func (b *Heartbeat) Running() int { return b.count(b.Started, b.Claims.Started) }

// count prefers claim numbers to keys, because a Roster lists the same runs in both ways.
func (b *Heartbeat) count(keys []string, numbers []run.Row) int {
	if b.Claims.Last > 0 {
		return run.Count(numbers)
	}
	return len(keys)
}
