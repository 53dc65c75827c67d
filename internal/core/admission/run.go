package admission

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Run is an unfinished run, as the rules see it.
type Run struct {
	ID     run.ID
	Origin Origin
	Phase  phase.Phase
	// Reason is why the run has waited so far, or empty.
	Reason run.Reason
	// Retry means that an attempt has started before. Takeover means that it goes on without its worker.
	Retry, Takeover bool
	// Active means that the run counts in Job.Active.
	Active bool
	// Orphaned means that a deleted job of the same name has made it. It takes a place, but no rule ends it.
	Orphaned bool
	// NeedsMet means that the run has waited for needs, or ignores them.
	NeedsMet bool
	// NeedsAsked is when a due time began to wait for them. NextDue is the due time after it, if there is one.
	// Both are zero unless another run, a backfill or a timer may want its place.
	NeedsAsked, NextDue time.Time
	// Doubtful means that it has started, and its worker is not known to be alive.
	Doubtful bool
	// QueueLacksWorker means that it is due, and lies on a queue without a worker, or is being taken off
	// such a queue. It keeps its places.
	QueueLacksWorker bool
	// DueInOutage means that it is a due time of the schedule that came while no scheduler decided.
	DueInOutage bool
	// Permit means that it has a permit of the job's lock. LockAsked is when it asked for one, or zero.
	Permit    bool
	LockAsked time.Time

	// FansOut means that its start makes a Child for each host. OneOfMany says that a child keeps the
	// result of other hosts waiting, or that a request has named its Host.
	FansOut, Child, OneOfMany bool
	Host                      string
	// Starved is the first due time that has ended on Host before its turn came, or zero.
	Starved time.Time

	// Backfill is the one that the run belongs to, or nil.
	Backfill *BackfillRoom

	// Ready is when the run arrived. Planned is when its attempt should start, after needs, jitter and
	// backoff. All limits of waiting count from Planned.
	Due, Ready, Planned time.Time
	// LockWait is how far its lock has moved Planned of a retry beyond the backoff.
	LockWait time.Duration
	// Started is when its running attempt started, or zero.
	Started time.Time
	// Stranded is when the run lost its last worker after it had waited for something else. For a due
	// time during a planned move to another Kafka or a wait for the clock, it is the end of that. Otherwise it is zero.
	Stranded time.Time

	// Obstacle says why no worker can take the run now. Decide replaces it by that of the job, if there is one.
	Obstacle run.Obstacle
	// Stop says why the run can never start, or is empty.
	Stop run.Reason
	// NoSlot means that it is a retry, and that all retry slots are busy.
	NoSlot bool

	// Decide keeps its work here.
	rights  Rights
	host    *host
	decided bool
	// justArrived means that it has become ready in this call of Decide.
	justArrived bool
	decision    Decision
}

// BackfillRoom says which runs of a backfill may begin.
type BackfillRoom struct {
	// Index is the backfill's position among those of its job, oldest first.
	Index int
	// Paused means that none may begin.
	Paused bool
	// Free is how many more runs may begin otherwise. Decide counts it down.
	Free int
	// Next is the first due time that the backfill has not reached, or zero.
	Next time.Time
}

// ahead reports whether r is staged for a due time that has not come. Until then it is no overlap.
func (r *Run) ahead(now time.Time) bool {
	return r.Origin == Scheduled && !r.Retry && !r.Child && r.Phase != phase.Running && r.Due.After(now)
}

// expires reports whether r is the first attempt for a due time of the schedule.
func (r *Run) expires() bool { return r.rights.Expires && !r.Retry }

// inOutage reports whether r is a due time that has had an obstacle since it came, so that catch_up decides.
func (r *Run) inOutage() bool { return r.expires() && r.Stranded.IsZero() && r.Reason.IsObstacle() }

// obstructed reports whether r has waited for an obstacle so far.
func (r *Run) obstructed() bool { return r.Reason.IsObstacle() || r.QueueLacksWorker }

// obstructedDueTime reports whether r is obstructed, and the first attempt for a due time.
func (r *Run) obstructedDueTime() bool { return r.expires() && r.obstructed() }

// obstructedRetry reports whether r is a retry that only waits for an obstacle.
func (r *Run) obstructedRetry() bool { return r.Retry && r.present() && r.obstructed() }

// dispatched reports whether r is on a queue or with a worker, and has not started.
func (r *Run) dispatched() bool { return r.Phase == phase.Dispatched || r.Phase == phase.Claimed }

// keepsPlace reports whether r takes a place on its host whatever other runs wait.
func (r *Run) keepsPlace() bool {
	inProgress := !r.Phase.InShard() || r.Takeover
	betweenAttempts := r.Retry && !r.rights.Keyed
	return inProgress || betweenAttempts
}

// present reports whether r is ready or in progress, and is not about to be removed.
func (r *Run) present() bool { return r.Phase.Ready() && r.decision.Do != Skip }

// freesRoom reports whether r counts in Job.Active, and is skipped without a recall.
func (r *Run) freesRoom() bool {
	return r.decision.Do == Skip && r.Active && r.Backfill == nil && r.Phase.Ready() && !r.Phase.Arriving()
}

// dueOnRequest reports whether the due time of r is that of its request or its timer.
func (r *Run) dueOnRequest() bool { return r.Origin == Requested || r.Origin == Timer }

func (r *Run) decide(d Decision) { r.decision, r.decided = d, true }
