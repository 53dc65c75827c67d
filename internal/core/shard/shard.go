package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/backfills"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/shard/timers"
)

// BatchWindowFor returns the batch window that suits a lead: 5 s for 35 s, none below 7 s. A transaction costs
// Kafka about the same whatever its size, so one for five seconds takes a fifth of the work.
func BatchWindowFor(lead time.Duration) time.Duration {
	return min(lead/7, MaxLead+time.Second-lead).Truncate(time.Second)
}

// MaxLead is the longest lead. If a run was staged more than a minute ago,
// workers ask the shard about it before they start it. With this limit, runs
// that are staged ahead stay below a minute, even if they are claimed late.
const MaxLead = 45 * time.Second

// The shell only imports this package.
type (
	// Config contains the settings of a shard.
	Config = store.Config
	// Effects are the decisions of a Step.
	Effects = store.Effects
	// Enqueue puts a run on a queue.
	Enqueue = store.Enqueue
	// Dead is a dead letter.
	Dead = store.Dead
	// TimerCounts sums up the timers of a shard.
	TimerCounts = timers.Counts
)

// RemovalTakes is how long the process of a removed host may still look live.
const RemovalTakes = runs.RemovalTakes

// Shard is the state of one shard. It is not safe for concurrent use.
type Shard struct {
	tracker *dispatch.Tracker
	placer  *placement.Placer

	// The layers, lowest first. Each only knows those before it.
	store     store.Owner
	runs      *runs.Runs
	timers    *timers.Timers
	backfills *backfills.Backfills
	locks     *locks
	drains    *drains
	due       *dueTimes
	reports   *reports
	requests  *requests

	// unsettled contains the jobs to check after all definitions were read. It
	// has the version of the definition if the state contains none.
	unsettled map[string]string
	// steppedAt is the time of the last Step.
	steppedAt time.Time
	// loadsAfterWait says that the shard is being loaded because a wait for the clock has just ended.
	loadsAfterWait bool
}

// New returns a shard with the states from the state topic. The definitions
// follow as JobChanged inputs, and then JobsLoaded.
func New(cfg Config, states []jobstate.JobState) *Shard {
	s := &Shard{tracker: dispatch.NewTracker(), placer: placement.New(), unsettled: map[string]string{}}
	s.store = store.New(cfg)
	s.runs = runs.New(s.store.Store, s.tracker, s.placer)
	s.timers = timers.New(s.store.Store, s.runs)
	s.backfills = backfills.New(s.store.Store, s.runs)
	s.locks = &locks{store: s.store.Store}
	s.drains = &drains{store: s.store.Store, workers: store.Index{}}
	s.due = &dueTimes{store: s.store.Store, runs: s.runs, backfills: s.backfills, awaitRoom: store.Index{}, awaitClock: store.Index{}}
	s.reports = &reports{
		store: s.store.Store, runs: s.runs, due: s.due, tracker: s.tracker, placer: s.placer,
		late: map[run.Key]*store.Job{}, recalled: store.Index{}, withLostCommands: store.Index{},
	}
	s.requests = &requests{store: s.store.Store, runs: s.runs, timers: s.timers, backfills: s.backfills, drains: s.drains, due: s.due}
	for _, st := range states {
		s.Restore(&st)
	}
	return s
}

// Step handles the inputs in order, decides everything that is due at now, and
// returns the effects to commit. If the commit fails or its outcome is unknown,
// the caller must discard the Shard and build a new one from the log.
func (s *Shard) Step(inputs []Input, now time.Time) Effects {
	s.decide(inputs, now)
	return s.store.EndStep(now)
}

// decide is a Step up to the saving of the states.
func (s *Shard) decide(inputs []Input, now time.Time) {
	s.store.BeginStep()
	s.runs.BeginStep()
	s.checkClock(inputs, now)

	// Inputs come first. A pause must hold for the due times of this Step, and a run that has ended frees its place for them.
	for _, in := range inputs {
		s.take(in, now)
	}
	s.wakeTouched(now)

	// Timers get the room that due times have left. A timer can wait, but a due time may be skipped.
	s.decideDue(now)
	s.admitTouched(now)
	s.advanceTimers(now)

	// No run changes from here on, so targets and other jobs only hear of the result of the Step.
	for _, j := range s.store.Touched() {
		s.checkHealth(j, now)
	}
	s.publish(now)

	// The indexes read the states, which the store then packs.
	s.indexTouched(now)
}

// wakeTouched sets the wakes of the jobs that the inputs have changed. Their waiting runs are admitted again.
func (s *Shard) wakeTouched(now time.Time) {
	for _, j := range s.store.Touched() {
		s.runs.Readmit(j)
		if s.store.Loaded && !s.store.IsAside(j.Name) {
			s.runs.EndParents(j, now)
			s.timers.ParkRetries(j)
		}
		s.scheduleWake(j, now)
	}
}

// admitTouched admits the runs that decideDue has not come to. A Step must record what it has taken back.
func (s *Shard) admitTouched(now time.Time) {
	for _, j := range s.store.Touched() {
		if _, admitted := s.runs.NextAdmission(j); !admitted && s.store.Decides(j) && j.Count(isUndecided) > 0 {
			s.runs.Admit(j, now)
			s.scheduleWake(j, now)
		}
	}
}

func isUndecided(a *jobstate.Active) bool { return a.Phase.Transient() }

func (s *Shard) advanceTimers(now time.Time) {
	for _, j := range s.timers.Begin(now) {
		needsWake := s.timers.Advance(j, now)
		if needsWake {
			s.scheduleWake(j, now)
		}
		if !j.Touched() && s.timers.WaitingTimer(j) != nil { // Step checks the others
			s.checkHealth(j, now)
		}
	}
}

// checkHealth leaves out a job that is still catching up. Its remaining due times may turn out to be paused.
func (s *Shard) checkHealth(j *store.Job, now time.Time) {
	if !s.store.Loaded || !s.store.Decides(j) || s.due.catchesUp(j, now) {
		return
	}
	result := s.noticesWithTimers(j).Sync(now)
	s.store.Notify(j, result)
	if result.StateChanged {
		s.scheduleWake(j, now)
	}
}

// noticesWithTimers returns j for the questions that also depend on its waiting timers.
func (s *Shard) noticesWithTimers(j *store.Job) notice.Job {
	n := s.store.Notices(j)
	n.Timer = s.timers.WaitingTimer(j)
	return n
}

// publish tells locks and dependants what this Step has changed.
func (s *Shard) publish(now time.Time) {
	for _, j := range s.store.Touched() {
		changed := s.locks.publish(j, now)
		if changed {
			s.scheduleWake(j, now)
		}
	}
	for _, j := range s.store.Touched() {
		if j.State.Links != nil && !s.store.IsAside(j.Name) {
			s.due.publishLinks(j, now)
			s.scheduleWake(j, now)
		}
	}
}

// indexTouched indexes the jobs that this Step has changed, and forgets those that were deleted long enough ago.
func (s *Shard) indexTouched(now time.Time) {
	for _, j := range s.store.Touched() {
		switch {
		case s.store.IsAside(j.Name):
		case !s.store.Loaded: // the definition may still come
			s.index(j)
		case j.Forgettable() && !now.Before(s.store.ForgetAt(j)):
			s.forget(j, now)
		default:
			s.index(j)
		}
	}
}

// forget clears the state of a deleted job, or deletes it if it is clear already.
func (s *Shard) forget(j *store.Job, now time.Time) {
	cleared := s.store.Clear(j)
	if cleared {
		s.index(j)
		s.scheduleWake(j, now)
		return
	}
	s.unindex(j)
	s.store.Forget(j)
}

// index lets each layer see whether the state of j concerns it.
func (s *Shard) index(j *store.Job) {
	s.store.Index(j)
	s.runs.Index(j)
	s.timers.Index(j)
	s.backfills.Index(j)
	s.drains.index(j)
	s.reports.index(j)
}

// unindex empties the state of a job that leaves the shard, so that it concerns no layer.
func (s *Shard) unindex(j *store.Job) {
	j.State = &jobstate.JobState{Job: j.Name}
	s.index(j)
	s.runs.Readmit(j)
}
