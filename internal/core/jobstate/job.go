package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// JobState contains everything about a job that must survive its scheduler. It
// is the record in the state topic, with the job's name as the key. The number
// of unfinished runs limits its size.
//
// The tags declare all that happens to a field outside the decisions of a shard. See declared.go.
type JobState struct {
	V   int    `json:"v" reset:"keep" delete:"keep"`
	Job string `json:"job" bound:"job.MaxName" reset:"keep" delete:"keep" pack:"-"`

	// Version is the version of the definition that decided last
	// (job.Job.Version).
	Version string `json:"version,omitempty" bound:"word" reset:"keep" delete:"clear" pack:"hex"`

	// Created tells the job apart from the deleted ones that had its name.
	Created run.Creation `json:"created,omitzero" reset:"keep" clock:"fields" delete:"keep"`

	// Through is the newest decided due time. All earlier ones are decided as
	// well.
	Through time.Time `json:"through,omitzero" reset:"now" clock:"keep" delete:"keep"`

	// Floor is the value that Through had after the job's last edit. A later edit never moves Through back beyond it,
	// because the schedule before that edit has decided those due times.
	Floor time.Time `json:"floor,omitzero" reset:"keep" clock:"keep" delete:"keep"`

	// Clock lets the job continue after a clock that was ahead has been corrected.
	Clock Clock `json:"clock,omitzero" reset:"fields" clock:"fields" delete:"keep" copy:"shared"`

	// Rescheduled is when an edit or a deletion last replaced a schedule under which the job had runs.
	Rescheduled time.Time `json:"rescheduled,omitzero" reset:"keep" clock:"keep" delete:"keep"`

	// Past has the job's earlier schedules, or is nil. See Earlier.
	Past *past.Record `json:"past,omitzero" reset:"keep" clock:"correctPast" delete:"clear" copy:"shared"`

	// Zone says which local time Through is. ZoneChange is nil unless other time zone data has moved the job's due times.
	Zone       Zone        `json:"zone,omitzero" reset:"clear" clock:"keep" delete:"clear"`
	ZoneChange *ZoneChange `json:"zone_change,omitzero" reset:"clear" clock:"keep" delete:"clear" copy:"shared"`

	// Paused means that a request or pause_after_failures has paused the job.
	Paused      bool        `json:"paused,omitzero" reset:"keep" delete:"clear"`
	Adjustments Adjustments `json:"holds,omitzero" reset:"keep" clock:"keep" delete:"clear" pack:"busy"`

	// Pause is nil unless a request has paused the job. Releases up to 0.9 do not update it.
	Pause *Pause `json:"pause,omitzero" reset:"keep" clock:"keep" delete:"clear"`
	// Held has the named holds, oldest first. Released is when the last of them has ended.
	Held     []NamedHold `json:"held,omitempty" bound:"run.MaxHolds" reset:"keep" clock:"fields" delete:"clear" pack:"busy"`
	Released time.Time   `json:"released,omitzero" reset:"keep" clock:"limit" delete:"clear"`
	// Fence is the highest fence so far. The fences of a new job start at the
	// time at which the shard first saw it, in microseconds since 1970.
	Fence int64 `json:"fence,omitzero" reset:"keep" delete:"keep" bound:"maxFence"`

	// Active contains the unfinished runs, sorted by ID. Deferred contains the
	// due times that wait for them (overlap policies queue and replace).
	Active   []Active   `json:"active,omitempty" bound:"maxActive" reset:"clear" clock:"fields" delete:"keep" pack:"busy"`
	Deferred []Deferred `json:"deferred,omitempty" bound:"maxActive" reset:"clear" clock:"keep" delete:"keep" pack:"busy"`

	// LostCommands contains the commands that may have outlived their lost runs, oldest first.
	LostCommands []LostCommand `json:"lost_commands,omitempty" bound:"jobstate.MaxLostCommands" reset:"clear" clock:"keep" delete:"keep" pack:"busy"`

	// Recent contains the results of the last runs, newest last: MaxRecent, and up to maxReopened more. The results
	// that show whether the job is failing stay, however old they are.
	Recent []Summary `json:"recent,omitempty" bound:"maxRecent" reset:"keep" clock:"fields" delete:"keep"`

	// Usual says how long the job's runs usually wait and take. It is nil until a success has taken or waited a second.
	Usual *Usual `json:"usual,omitzero" reset:"keep" clock:"fields" delete:"keep"`
	// Continued is when the job could last continue after an outage, a drain, a hold or a blackout. The wait until then
	// does not count for Usual.
	Continued time.Time `json:"continued,omitzero" reset:"keep" clock:"limit" delete:"keep"`
	// Owed is nil unless due times have been lost or held back since the job's last result. Stall is nil
	// unless the job is stalled. Neither is changed in place.
	Owed  *Owed  `json:"owed,omitzero" reset:"clear" clock:"clear" delete:"clear" copy:"shared"`
	Stall *Stall `json:"stall,omitzero" reset:"clear" clock:"clear" delete:"clear" copy:"shared"`

	// Watch contains the data for deciding about deadlines and notices. It is nil if the job has neither.
	Watch *Watch `json:"watch,omitempty" reset:"keep" clock:"fields,correctSuccessDue" delete:"clear"`

	// Backfills contains the unfinished backfills, oldest first, at most
	// run.MaxBackfills.
	Backfills []Backfill `json:"backfills,omitempty" bound:"maxRecent" reset:"clear" clock:"keep" delete:"keep" pack:"busy"`

	// Links is nil unless the job has needs, outputs or dependants.
	Links *Links `json:"links,omitzero" reset:"fields" clock:"fields" delete:"keep" pack:"busy"`

	// Starved says that a run has ended while it waited for its lock, and that none has run since.
	Starved bool `json:"starved,omitzero" reset:"keep" delete:"clear" pack:"busy"`
	// Roster is nil unless the job has `each`. Lock is nil unless the job has tickets, or this is the state of
	// a lock that has some.
	Roster *Roster    `json:"roster,omitzero" reset:"keep" clock:"correctHosts" delete:"clear" copy:"shared" pack:"busy"`
	Lock   *LockState `json:"lock,omitzero" reset:"clear" clock:"keep" delete:"keep" copy:"shared" pack:"busy"`

	// Drain is nil unless this is the state of a drained worker (run.WorkerKey). It is never changed in place.
	Drain *Drain `json:"drain,omitzero" reset:"keep" clock:"keep" delete:"keep" copy:"shared" pack:"busy"`

	// Timers is nil unless the job has timers, or lets applications set some.
	Timers *TimerState `json:"timers,omitzero" reset:"fields" clock:"keep" delete:"deleteTimers" copy:"shared" pack:"busy"`

	// Seen contains the latest requests, so that a request that was sent twice
	// has an effect once. These are at most maxRequests from the last
	// requestsFor. Requests contains the IDs that version 1 stored.
	Seen     []Seen   `json:"seen,omitempty" bound:"maxRequests" reset:"keep" delete:"keep"`
	Requests []string `json:"requests,omitempty" bound:"maxRequests,maxText" reset:"keep" delete:"keep"`

	// Step is the number of the decision that wrote this state. Read is the
	// offset in events up to which the state contains reports. A new owner
	// replays all later events.
	Step int64 `json:"step,omitzero" bound:"count" reset:"keep" delete:"keep"`
	Read int64 `json:"read,omitzero" bound:"count" reset:"keep" delete:"keep"`

	// Aside is the reason why the job is set aside, or "". It is not part of
	// the record.
	Aside string `json:"-" reset:"keep" delete:"keep" pack:"-"`

	// Unknown contains fields from a later version.
	Unknown map[string]any `json:",embed" reset:"keep" delete:"keep" copy:"shared" pack:"busy"`
}

// Drain says that a worker takes no runs.
type Drain struct {
	Cluster string    `json:"cluster" bound:"job.MaxCluster"`
	Since   time.Time `json:"since"`
	// RepeatAt is when the worker is told again.
	RepeatAt time.Time `json:"repeat_at"`
}

// Summary is the result of a run.
type Summary struct {
	ID       run.ID    `json:"run"`
	Due      time.Time `json:"due" clock:"keep"`
	State    run.State `json:"state" bound:"word"`
	Attempts int       `json:"attempts" bound:"small"`
	EndedAt  time.Time `json:"ended_at" clock:"forgetDuration,limit"`
	// Took is the duration of the last attempt, or zero if it is unknown.
	Took time.Duration `json:"took_ms,omitzero"`
	// Outage is the part of the time between Due and EndedAt that is not usual for the job.
	Outage time.Duration `json:"outage_ms,omitzero"`
	// OtherParams is as in run.Event.
	OtherParams bool `json:"other_params,omitzero"`
	// Repeat marks a requeue, a replay or the run of a backfill. Releases up to 0.8 drop it.
	Repeat bool `json:"repeat,omitzero"`
	// Orphaned is as in Active. Such a result only keeps its due time from running twice.
	Orphaned bool `json:"orphaned,omitzero"`
}

// MaxRecent is how many results of a job are kept.
const MaxRecent = 10

// maxReopened is how many results beyond MaxRecent are kept while their due times may be decided again, so that those
// do not run twice. Decoders accept 100 results in all.
const maxReopened = 90

// HasHostsOrLocks reports whether the job or one of its unfinished runs uses `each` or a lock.
func (st *JobState) HasHostsOrLocks() bool {
	has := st.Roster != nil || st.Lock != nil
	for i := 0; !has && i < len(st.Active); i++ {
		has = st.Active[i].FanOut != nil || st.Active[i].Permit != nil
	}
	return has
}

// Concerns returns the run that a report is about. It returns nil if the report
// is about an old dispatch, or if another member holds the run.
func (st *JobState) Concerns(ev *run.Event) *Active {
	a := st.Find(ev.Run)
	if a == nil || a.Key() != ev.Key() || a.Phase.InShard() || a.FanOut != nil {
		return nil
	}
	switch ev.Type {
	case run.EventClaimed:
		if ev.Adopts && !a.adoptedBy(ev) {
			return nil
		}
		if !ev.Adopts && a.Phase != phase.Dispatched && !a.claimedBy(ev) {
			return nil
		}
	case run.EventFinished:
		if !a.claimedBy(ev) {
			return nil
		}
	case run.EventReturned, run.EventDropped:
		if a.Phase != phase.Dispatched && !a.claimedBy(ev) {
			return nil
		}
	case run.EventStarting, run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying,
		run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventDeferred:
	}
	return a
}

// indexOf returns the index of the active run with the ID, and whether there is
// one.
func (st *JobState) indexOf(id run.ID) (int, bool) {
	return slices.BinarySearchFunc(st.Active, id, func(a Active, id run.ID) int { return cmp.Compare(a.ID, id) })
}

// Find returns the active run with the ID, or nil. The pointer is valid until a
// run begins or ends.
func (st *JobState) Find(id run.ID) *Active {
	if i, ok := st.indexOf(id); ok {
		return &st.Active[i]
	}
	return nil
}

// ActiveByDue returns a copy of Active in the order in which people see it. Active itself must stay sorted by ID for Find.
func (st *JobState) ActiveByDue() []Active {
	return slices.SortedFunc(slices.Values(st.Active), func(a, b Active) int { return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.ID, b.ID)) })
}

// Insert adds a run to the active ones, which must not contain it.
func (st *JobState) Insert(a Active) *Active {
	i, _ := st.indexOf(a.ID)
	st.Active = slices.Insert(st.Active, i, a)
	return &st.Active[i]
}

// FindDispatch returns the run that key names, or nil if that has ended or has been dispatched again since. st may be
// nil.
func (st *JobState) FindDispatch(key run.Key) *Active {
	if st == nil {
		return nil
	}
	if a := st.Find(key.ID); a != nil && a.Fence == key.Fence {
		return a
	}
	return nil
}

// Remove removes the active run with the ID.
func (st *JobState) Remove(id run.ID) {
	if i, ok := st.indexOf(id); ok {
		st.Active = slices.Delete(st.Active, i, i+1)
	}
}

// Knows reports whether the run waits, is unfinished, or is among the last results.
func (st *JobState) Knows(id run.ID) bool {
	return st.Remembers(id) || st.Links.FindWaiting(id) != nil || st.Defers(id)
}

// Remembers reports whether the run is among the last results, or will be when it ends.
func (st *JobState) Remembers(id run.ID) bool {
	return st.Find(id) != nil || slices.ContainsFunc(st.Recent, func(r Summary) bool { return r.ID == id })
}

// HasRunIn reports whether the state knows the run of a due time in the period, other than the run except. That happens
// if the run was staged before an edit.
func (st *JobState) HasRunIn(period run.Range, except run.ID) bool {
	for id, due := range st.KnownRuns {
		if period.Contains(due) && id != except && id == run.NewID(st.Job, due, "") {
			return true
		}
	}
	return false
}

// WithoutRuns splits the periods, which are in order, around the due times whose runs the state knows.
func (st *JobState) WithoutRuns(periods []run.Range) (parts []run.Range) {
	var dues []time.Time
	for id, due := range st.KnownRuns {
		if id == run.NewID(st.Job, due, "") {
			dues = append(dues, due)
		}
	}
	slices.SortFunc(dues, time.Time.Compare)
	for _, rest := range periods {
		for _, due := range dues {
			if !rest.Contains(due) {
				continue
			}
			if due.After(rest.From) {
				parts = append(parts, run.Range{From: rest.From, To: due.Add(-Tick)})
			}
			rest.From = due.Truncate(time.Second).Add(time.Second)
		}
		if !rest.To.Before(rest.From) {
			parts = append(parts, rest)
		}
	}
	return parts
}

// KnownRuns yields the ID and the due time of each run for which Knows is true.
func (st *JobState) KnownRuns(yield func(run.ID, time.Time) bool) {
	more := true
	for i := 0; more && i < len(st.Active); i++ {
		more = yield(st.Active[i].ID, st.Active[i].Due)
	}
	for i := 0; more && i < len(st.Recent); i++ {
		more = yield(st.Recent[i].ID, st.Recent[i].Due)
	}
	for i := 0; more && i < len(st.Deferred); i++ {
		more = yield(st.Deferred[i].ID, st.Deferred[i].Due)
	}
	for i := 0; more && st.Links != nil && i < len(st.Links.Waiting); i++ {
		more = yield(st.Links.Waiting[i].ID, st.Links.Waiting[i].Due)
	}
}

// Remember records the result of a run, and must be called before the run is removed from Active. It updates the job's
// health, its usual durations and its backfill, and adds the result to Recent. The result of a child only goes to its
// parent.
//
// A due time that an edit has removed is not added to Recent. A later edit may bring it back, and it must run then.
func (st *JobState) Remember(sum Summary, reason string) {
	a := st.Find(sum.ID)
	sum.Orphaned = a != nil && a.Orphaned
	if a != nil && !sum.Orphaned {
		st.noteHealth(a, sum, reason)
	}
	if a != nil && sum.Succeeded() {
		st.learnFrom(a, &sum)
	}
	if a != nil && a.IsChild() {
		st.countChild(a, sum, reason)
		return
	}
	if a != nil {
		st.ranOne(a.Backfill, sum.State)
	}
	watched := a == nil || st.Watches(a)
	leavesLaterProblem := sum.Repeat && sum.Succeeded() && st.HasProblemAfter(sum.Due)
	if st.Watch != nil && watched && !leavesLaterProblem {
		st.Watch.ended(sum)
	}
	if sum.State == run.StateSkipped && reason == run.ReasonEdited {
		return
	}
	st.Recent = append(st.Recent, sum)
	over := len(st.Recent) - MaxRecent
	newest, last := st.decisive()
	st.Recent = slices.DeleteFunc(st.Recent, func(r Summary) bool {
		mayComeAgain := over <= maxReopened && r.Due.After(instant.Latest(st.Through, st.Clock.Reached))
		if over <= 0 || r.ID == newest || r.ID == last || mayComeAgain {
			return false
		}
		over--
		return true
	})
	st.forgetSettled()
}

// Succeed ends a according to the worker's report of its success.
func (st *JobState) Succeed(a *Active, ev *run.Event) {
	st.Remember(Summary{
		ID: a.ID, Due: a.Due, State: run.StateSucceeded, Attempts: a.Attempt, EndedAt: ev.At.UTC(), Took: Took(ev.Outcome, ev.At), OtherParams: ev.OtherParams,
		Repeat: a.Trigger.Repeats(),
	}, "")
	st.Remove(a.ID)
}

// Defers reports whether the run is among the deferred ones.
func (st *JobState) Defers(id run.ID) bool {
	return slices.ContainsFunc(st.Deferred, func(d Deferred) bool { return d.ID == id })
}

// Undefer removes a run from the deferred ones. It returns false if the run was not there.
func (st *JobState) Undefer(id run.ID) (Deferred, bool) {
	i := slices.IndexFunc(st.Deferred, func(d Deferred) bool { return d.ID == id })
	if i < 0 {
		return Deferred{}, false
	}
	d := st.Deferred[i]
	st.Deferred = slices.Delete(slices.Clone(st.Deferred), i, i+1)
	return d, true
}
