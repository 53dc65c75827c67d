package store

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// Config contains the settings of a shard.
type Config struct {
	// Shard is the partition with the jobs of the shard, and By the ID of the
	// scheduler.
	Shard int32
	By    string
	// Lead is how long before their due time runs are staged, at most MaxLead.
	Lead time.Duration
	// BatchWindow divides time into spans whose runs are staged together, a lead before the span
	// begins. With zero, each run is staged for itself. See BatchWindowFor.
	BatchWindow time.Duration
	// Limits are needs.DefaultLimits if they are zero.
	Limits needs.Limits
}

// Store has the jobs of a shard, and collects the effects of a Step.
type Store struct {
	Config   Config
	Compiler *job.Compiler

	// Loaded says that all definitions were read, at LoadedAt. The shard makes no decisions
	// before, and treats later definitions as changes.
	Loaded   bool
	LoadedAt time.Time
	// Stopping says that no further job is woken. A dependant that catches up would otherwise go on sending queries.
	Stopping bool
	// Workers are those of the latest membership snapshot. Snapshotted says that there was one.
	Workers     member.Workers
	Snapshotted bool
	Outage      Outage
	// Gaps are the periods in which jobs may have run that the shard does not know.
	Gaps run.Gaps
	// ClockSeen is what the owner has seen of its clock. ClockAcceptedAt is when an operator has last accepted its time.
	ClockSeen       wallclock.Evidence
	ClockAcceptedAt time.Time
	// ClockDelay is the last period in which the shard has waited for its clock, or zero.
	ClockDelay run.Range

	// LockHolders has the run in the way of each job that waits for a lock. The lock repeats that each minute.
	LockHolders map[string]*run.Ticket

	// OtherZoneData has the jobs whose states were decided with other time zone data, until the shard has adjusted them.
	OtherZoneData Index

	Wakes  WakeHeap
	Active ActiveJobs
	// Out has the effects of this Step so far.
	Out Effects
	// keepsEffects says that the next Step continues them.
	keepsEffects bool

	jobs map[string]*Job
	// deleted has the jobs of which only the progress is kept.
	deleted Index
	// aside has the reason for each job that is set aside, by name.
	aside map[string]string

	// previousZones has the zones of tzdata.Previous that were needed so far, by name.
	previousZones map[string]*time.Location

	// rules stores the common parts of many jobs once.
	rules map[string]*job.Job
	// lastRules is the latest result of rulesOf. It compares that with nextRules, which saves an allocation for each job.
	lastRules *job.Job
	nextRules job.Job

	// touched has the jobs that this Step changes, and opened those whose state it has unpacked.
	touched, opened []*Job
	// step is the number of the Step. read is the offset in events up to which reports were handled.
	step, read int64
	point      checkpoint
	sweeps     sweeps
}

// Owner is a Store with the methods that only the shard itself may call. They begin and end a Step, and load,
// save and remove jobs. The layers only get the Store.
type Owner struct{ *Store }

// New returns a store without jobs.
func New(cfg Config) Owner {
	cfg.Limits = cmp.Or(cfg.Limits, needs.DefaultLimits())
	return Owner{&Store{
		Config:      cfg,
		Compiler:    job.NewCompiler(),
		Active:      ActiveJobs{index: map[*Job]int{}},
		jobs:        map[string]*Job{},
		deleted:     Index{},
		LockHolders: map[string]*run.Ticket{},
		aside:       map[string]string{},
		rules:       map[string]*job.Job{},
		sweeps:      sweeps{revisit: map[*Job]bool{}},

		OtherZoneData: Index{},
		previousZones: map[string]*time.Location{},
	}}
}

// Add adds the job to which a state belongs.
func (s *Store) Add(st *jobstate.JobState) *Job {
	j := &Job{Name: st.Job, State: st, compiler: s.Compiler, index: -1}
	s.jobs[j.Name] = j
	s.opened = append(s.opened, j)
	return j
}

// Job returns the job of that name with its state unpacked, nil if there is
// none.
func (s *Store) Job(name string) *Job {
	j := s.jobs[name]
	if j != nil {
		s.Open(j)
	}
	return j
}

// JobOrNew is like Job, but adds the job if there is none.
func (s *Store) JobOrNew(name string, now time.Time) *Job {
	if j := s.Job(name); j != nil {
		return j
	}
	// A deleted job of the same name also had fences. There was less than
	// one start per microsecond, so they are below this number.
	return s.Add(&jobstate.JobState{Job: name, Fence: now.UnixMicro()})
}

// Peek returns the job of that name, or nil. Its state may be packed.
func (s Owner) Peek(name string) *Job { return s.jobs[name] }

// All yields all jobs, in no particular order. Their states may be packed.
func (s Owner) All() iter.Seq2[string, *Job] { return maps.All(s.jobs) }

// Names returns the names of all jobs, sorted.
func (s Owner) Names() []string { return slices.Sorted(maps.Keys(s.jobs)) }

// Len returns the number of jobs.
func (s Owner) Len() int { return len(s.jobs) - len(s.deleted) }

// Remove forgets j, without any effect.
func (s Owner) Remove(j *Job) {
	delete(s.jobs, j.Name)
	delete(s.deleted, j.Name)
	delete(s.OtherZoneData, j.Name)
	s.Wakes.Remove(j)
}

// NoteWorkers takes the workers of a membership snapshot.
func (s Owner) NoteWorkers(members []member.Member, now time.Time) {
	s.Snapshotted = true
	s.Outage.noteSnapshot(now)
	s.Workers = member.WorkersOf(members)
}

// Remembered counts the entries beside the jobs, so that tests can find leaks.
func (s Owner) Remembered() int {
	return len(s.Wakes) + len(s.Active.List) + len(s.Active.index) + len(s.sweeps.revisit) + len(s.point.dirty) + len(s.point.round)
}
