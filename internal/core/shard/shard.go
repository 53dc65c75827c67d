package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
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

// BatchWindowFor returns the batch window that suits a lead: 5 s for 35 s, none below 7 s. A transaction costs
// Kafka about the same whatever its size, so one for five seconds takes a fifth of the work.
func BatchWindowFor(lead time.Duration) time.Duration {
	return min(lead/7, MaxLead+time.Second-lead).Truncate(time.Second)
}

// MaxLead is the longest lead. If a run was staged more than a minute ago,
// workers ask the shard about it before they start it. With this limit, runs
// that are staged ahead stay below a minute, even if they are claimed late.
const MaxLead = 45 * time.Second

// maxEffects is the approximate maximum number of records of a Step. The next
// Step decides the rest, so the size of transactions is limited. Kafka takes about
// twice as long for the same records in transactions of 3,000.
const maxEffects = dispatch.MaxUnrecorded

// Shard is the state of one shard. It is not safe for concurrent use.
type Shard struct {
	cfg  Config
	jobs map[string]*shardJob
	// compiler and rules store the common parts of many jobs once.
	compiler *job.Compiler
	rules    map[string]*job.Job
	// lastRules is the latest result of rulesOf. It compares that with nextRules, which saves an allocation for each job.
	lastRules *job.Job
	nextRules job.Job
	wakes     wakeHeap
	workers   member.Workers
	// snapshotted reports whether there was a membership snapshot.
	snapshotted bool
	// aside contains the reason for each job that is set aside, by name. closed
	// contains the reason for each closed cluster.
	aside, closed map[string]string
	admissions
	outage  outage
	tracker *dispatch.Tracker
	placer  *placement.Placer
	// late contains the runs that should have left their queue.
	late map[run.Key]*shardJob
	// recalled contains the jobs with runs that were recalled from a queue, and waiting those with runs that wait for a reason.
	recalled, waiting map[string]*shardJob
	active            activeJobs
	// backfilling contains the jobs with backfills, by name, and rostered those with hosts.
	backfilling, rostered map[string]*shardJob
	// withLostCommands contains the jobs that have some, by name.
	withLostCommands map[string]*shardJob
	// drains contains the states of drained workers, by their keys.
	drains map[string]*shardJob
	timers timers
	// touched contains the jobs whose state this Step writes, and opened those
	// whose state it has unpacked.
	touched, opened []*shardJob
	out             Effects
	// step is the number of the decision. read is the offset in events up to
	// which reports were handled. point contains how old the written states
	// are.
	step, read int64
	point      checkpoint
	// unplayed contains the replayed reports that the last owner had not
	// handled yet when it wrote the previous event.
	unplayed []run.Logged
	// unsettled contains the jobs to check after all definitions were read. It
	// has the version of the definition if the state contains none.
	unsettled map[string]string
	// loaded means that all definitions were read. The shard makes no decisions
	// before, and treats later definitions as changes.
	loaded   bool
	loadedAt time.Time
	// steppedAt is the time of the last Step.
	steppedAt time.Time
	// gaps are the periods in which jobs may have run that the shard does not know.
	gaps run.Gaps
}

// New returns a shard with the states from the state topic. The definitions
// follow as JobChanged inputs, and then JobsLoaded.
func New(cfg Config, states []jobstate.JobState) *Shard {
	cfg.Limits = cmp.Or(cfg.Limits, needs.DefaultLimits())
	s := &Shard{
		cfg: cfg, jobs: make(map[string]*shardJob, len(states)),
		compiler: job.NewCompiler(), rules: map[string]*job.Job{}, unsettled: map[string]string{}, rostered: map[string]*shardJob{},
		active: activeJobs{index: map[*shardJob]int{}}, backfilling: map[string]*shardJob{},
		aside: map[string]string{}, closed: map[string]string{},
		tracker: dispatch.NewTracker(), placer: placement.New(),
		late: map[run.Key]*shardJob{}, recalled: map[string]*shardJob{}, waiting: map[string]*shardJob{},
	}
	s.timers, s.drains = newTimers(), map[string]*shardJob{}
	s.nextAdmission, s.withLostCommands = map[string]time.Time{}, map[string]*shardJob{}
	for _, st := range states {
		s.Restore(&st)
	}
	return s
}

// Restore adds a job's state from the state topic, or replaces an earlier one.
// The shard keeps st. All states must come before the first Step.
func (s *Shard) Restore(st *jobstate.JobState) {
	s.Discard(st.Job)
	slices.SortFunc(st.Active, func(a, b jobstate.Active) int { return cmp.Compare(a.ID, b.ID) }) // version 1 did not sort them
	st.Links.SortWaiting()
	s.step, s.read = max(s.step, st.Step), max(s.read, st.Read)
	if st.Version == "" {
		s.unsettled[st.Job] = ""
	}
	for i := range st.Active {
		s.outage.aliveAt = instant.Latest(s.outage.aliveAt, st.Active[i].Staged)
	}
	s.indexActive(s.add(st))
	s.closeOpened()
}

// Discard removes a state, because its record was deleted.
func (s *Shard) Discard(name string) {
	s.active.remove(s.jobs[name])
	delete(s.jobs, name)
	delete(s.backfilling, name)
	delete(s.rostered, name)
	delete(s.drains, name)
	delete(s.withLostCommands, name)
	delete(s.timers.jobs, name)
	delete(s.recalled, name)
	delete(s.waiting, name)
	delete(s.nextAdmission, name)
	delete(s.unsettled, name)
	if s.aside[name] == run.ReasonUnreadableState {
		delete(s.aside, name)
	}
}

// States calls each with the state of every job, in no particular order. The
// runs of a job are sorted by due time.
func (s *Shard) States(each func(jobstate.JobState)) {
	for _, j := range s.jobs {
		s.open(j)
		st := jobstate.Snapshot(*j.st)
		st.Aside = s.aside[j.name]
		slices.SortFunc(st.Active, func(a, b jobstate.Active) int { return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.ID, b.ID)) })
		each(st)
		s.closeOpened()
	}
}

// Step handles the inputs in order, decides everything that is due at now, and
// returns the effects to commit. If the commit fails or its outcome is unknown,
// the caller must discard the Shard and build a new one from the log.
func (s *Shard) Step(inputs []Input, now time.Time) Effects {
	s.out = Effects{}
	s.step++
	s.staleReasons = nil
	s.checkClock(now)
	for _, in := range inputs {
		s.take(in, now)
	}
	s.wakeTouched(now)
	s.decideDue(now)
	s.admitTouched(now)
	s.advanceTimers(now)
	s.checkTouched(now)
	s.followUp(now)
	s.publish(now)
	s.writeStates(now)
	s.writeCheckpoint(now)
	s.closeOpened()
	return s.out
}

// Wake returns the time of the next decision that needs no input.
func (s *Shard) Wake() (time.Time, bool) {
	wake := s.point.dueAt()
	if !s.timers.wake.IsZero() {
		wake = instant.Earliest(cmp.Or(wake, s.timers.wake), s.timers.wake)
	}
	if s.loaded && len(s.wakes) > 0 {
		if next := s.wakes[0].wake.time(); wake.IsZero() || next.Before(wake) {
			wake = next
		}
	}
	return wake, !wake.IsZero()
}

// Jobs returns the number of jobs.
func (s *Shard) Jobs() int { return len(s.jobs) }

// Unfinished returns the number of unfinished runs.
func (s *Shard) Unfinished() int { return s.active.runs }

func (s *Shard) take(in Input, now time.Time) {
	switch in := in.(type) {
	case JobChanged:
		s.changeJob(in, now)
	case JobsLoaded:
		s.finishLoading(now)
	case Requested:
		// The request may have waited for a scheduler, and may extend a hold that has expired since.
		s.endExpiredHolds(s.jobs[in.Request.Job], instant.Earliest(in.Request.At, now), now)
		s.request(in.Request, now)
	case Reported:
		s.endExpiredHolds(s.jobs[in.Event.Job], now, now)
		if in.Event.Type == run.EventSignal {
			s.receive(in, now)
		} else {
			s.report(in, now)
		}
	case EventsRead:
		s.read = max(s.read, in.Next)
	case SetAside:
		s.setAside(in, now)
	case WasAside:
		s.askAgain(in.Job, now)
	case ClusterClosed:
		s.closeCluster(in)
	case Refused:
		s.refused(in, now)
	case Heartbeats:
		s.observe(in, now)
	case TimersLoaded:
		s.loadTimers(in, now)
	case TimersRead:
		s.readTimers(in, now)
	case Unreadable:
		s.unreadable(in)
	}
}

// wakeTouched sets the wakes of the jobs that the inputs have changed. Their waiting runs are admitted again.
func (s *Shard) wakeTouched(now time.Time) {
	for _, j := range s.touched {
		delete(s.nextAdmission, j.name)
		if s.loaded && s.aside[j.name] == "" {
			s.endParents(j, now)
			s.parkRetries(j)
		}
		s.scheduleWake(j, now)
	}
}

// admitTouched admits the runs that decideDue has not come to. A Step must record what it has taken back.
func (s *Shard) admitTouched(now time.Time) {
	for _, j := range s.touched {
		if _, admitted := s.nextAdmission[j.name]; !admitted && s.decides(j) && j.count(isUndecided) > 0 {
			s.admit(j, now)
			s.scheduleWake(j, now)
		}
	}
}

func isUndecided(a *jobstate.Active) bool { return a.Phase.Transient() }

// decideDue decides about every job whose time has come, until the transaction
// is full. If a job has too many decisions for one Step, the next Step
// continues with it, after the jobs that have waited longer.
func (s *Shard) decideDue(now time.Time) {
	if !s.loaded {
		return
	}
	// Most due jobs add a run and an event. In a burst, append alone would allocate five times their size.
	due := s.wakes.countDue(0, maxEffects/2, now)
	s.out.Enqueue, s.out.Events = slices.Grow(s.out.Enqueue, due), slices.Grow(s.out.Events, due)
	var unfinished []*shardJob
	for len(s.wakes) > 0 && s.wakes[0].wake.reached(now) && s.out.Records() < maxEffects {
		j := s.wakes[0]
		s.open(j)
		turn, more := j.wake, s.advance(j, now)
		s.scheduleWake(j, now)
		if j.wake.reached(now) && (!more || j.wake <= turn) {
			unfinished = append(unfinished, j)
			s.wakes.remove(j)
		}
	}
	for _, j := range unfinished {
		s.wakes.set(j, now)
	}
}

// followUp decides what the changes of this Step mean for locks.
func (s *Shard) followUp(now time.Time) {
	for _, j := range s.touched {
		switch _, isLock := run.LockOf(j.name); {
		case !s.loaded || s.aside[j.name] != "":
		case isLock:
			s.publishGrants(j, now)
		default:
			s.publishWants(j, now)
		}
	}
}

// touch records that this Step changes j. Its events must describe the change.
func (s *Shard) touch(j *shardJob) {
	if !j.touched {
		j.touched = true
		s.touched = append(s.touched, j)
	}
}

// write is like touch, for changes without an event. The transaction of this
// Step must contain the state of j.
func (s *Shard) write(j *shardJob) {
	s.touch(j)
	j.whole = true
}

func (s *Shard) writeStates(now time.Time) {
	for _, j := range s.touched {
		j.touched = false
		if s.aside[j.name] != "" {
			j.whole = false
			continue
		}
		s.indexActive(j)
		if j.over() && !now.Before(j.forgetAt()) {
			s.out.Forget = append(s.out.Forget, j.name)
			delete(s.jobs, j.name)
			delete(s.withLostCommands, j.name)
			s.wakes.remove(j)
			continue
		}
		if j.whole {
			s.writeState(j)
		} else {
			s.markDirty(j)
		}
		j.whole = false
		s.close(j)
	}
	s.touched = s.touched[:0]
}

func (s *Shard) indexActive(j *shardJob) {
	delete(s.recalled, j.name)
	delete(s.waiting, j.name)
	for i := range j.st.Active {
		switch a := &j.st.Active[i]; {
		case a.Phase == phase.Dispatched && a.Recalled():
			s.recalled[j.name] = j
		case a.Phase.InShard() && a.Reason != "":
			s.waiting[j.name] = j
		}
	}
	delete(s.backfilling, j.name)
	if len(j.st.Backfills) > 0 {
		s.backfilling[j.name] = j
	}
	delete(s.rostered, j.name)
	if j.st.Roster != nil {
		s.rostered[j.name] = j
	}
	delete(s.withLostCommands, j.name)
	if len(j.st.LostCommands) > 0 {
		s.withLostCommands[j.name] = j
	}
	delete(s.drains, j.name)
	if j.st.Drain != nil {
		s.drains[j.name] = j
	}
	if j.st.Timers != nil {
		s.timers.jobs[j.name] = j
	}
	s.active.note(j)
}
