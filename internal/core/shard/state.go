package shard

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// JobState contains everything about a job that must survive its scheduler. It
// is the record in the state topic, with the job's name as the key. The number
// of unfinished runs limits its size.
type JobState struct {
	V   int    `json:"v"`
	Job string `json:"job"`

	// Version is the version of the definition that decided last
	// (job.Job.Version).
	Version string `json:"version,omitempty"`

	// Through is the newest decided due time. All earlier ones are decided as
	// well.
	Through time.Time `json:"through,omitzero"`

	// Floor is where the last change of the job left Through. No later change moves Through before it,
	// even if the clock is set back, because it does not know the due times of the schedule before.
	Floor time.Time `json:"floor,omitzero"`

	// Rescheduled is when the job last lost a schedule under which it had runs, by an edit or its
	// deletion. Which due times it had before that is not known.
	Rescheduled time.Time `json:"rescheduled,omitzero"`

	// Paused means that a request has paused the job.
	Paused bool `json:"paused,omitzero"`

	// Fence is the highest fence so far. The fences of a new job start at the
	// time at which the shard first saw it, in microseconds since 1970.
	Fence int64 `json:"fence,omitzero"`

	// Active contains the unfinished runs, sorted by ID. Deferred contains the
	// due times that wait for them (overlap policies queue and replace).
	Active   []Active   `json:"active,omitempty"`
	Deferred []Deferred `json:"deferred,omitempty"`

	// Recent contains the results of the last runs, newest last: maxRecent, and up
	// to maxReopened more. The decisive ones stay, however old they are.
	Recent []Summary `json:"recent,omitempty"`

	// Watch contains the data for deciding about notices. It is nil if the job
	// has none.
	Watch *Watch `json:"watch,omitempty"`

	// Backfills contains the unfinished backfills, oldest first, at most
	// run.MaxBackfills.
	Backfills []Backfill `json:"backfills,omitempty"`

	// Links is nil unless the job has needs, outputs or dependants.
	Links *Links `json:"links,omitzero"`

	// Starved says that a run has ended while it waited for its lock, and that none has run since.
	Starved bool `json:"starved,omitzero"`
	// Roster is nil unless the job has each. Lock is nil unless the job has tickets, or this is the state of
	// a lock that has some.
	Roster *Roster    `json:"roster,omitzero"`
	Lock   *LockState `json:"lock,omitzero"`

	// Timers is nil unless the job has timers, or lets applications set some.
	Timers *TimerState `json:"timers,omitzero"`

	// Seen contains the latest requests, so that a request that was sent twice
	// has an effect once. These are at most maxRequests from the last
	// requestsFor. Requests contains the IDs that version 1 stored.
	Seen     []Seen   `json:"seen,omitempty"`
	Requests []string `json:"requests,omitempty"`

	// Step is the number of the decision that wrote this state. Read is the
	// offset in events up to which the state contains reports. A new owner
	// replays all later events.
	Step int64 `json:"step,omitzero"`
	Read int64 `json:"read,omitzero"`

	// Aside is the reason why the job is set aside, or "". It is not part of
	// the record.
	Aside string `json:"-"`

	// Unknown contains fields from a later version.
	Unknown map[string]any `json:",embed"`
}

// Active is an unfinished run.
type Active struct {
	ID        run.ID      `json:"run"`
	Due       time.Time   `json:"due"`
	NotBefore time.Time   `json:"not_before"`
	Trigger   run.Trigger `json:"trigger"`
	Attempt   int         `json:"attempt"`
	Fence     int64       `json:"fence,omitzero"`
	Hops      int         `json:"hops,omitzero"`

	// State is waiting, queued, claimed or started. A run waits until shortly
	// before NotBefore.
	State run.State `json:"state"`

	// Cluster is the cluster of the run's queue, and Staged the time when the
	// run was put there. Waits is the reason why the run is on no queue
	// although its time has come.
	Cluster string    `json:"cluster"`
	Staged  time.Time `json:"staged,omitzero"`
	Waits   string    `json:"waits,omitempty"`

	// Stranded is when the run lost its last worker while it waited for a slot, or zero. Such a run
	// was not missed, whatever the catch-up policy says.
	Stranded time.Time `json:"stranded,omitzero"`

	// Waited is how far NotBefore has moved while the run waited for its turn. Only a job with a start deadline keeps it.
	Waited time.Duration `json:"waited_ms,omitzero"`

	// Placed is the worker for which this owner has put the run on its queue. It is not written.
	Placed string `json:"-"`

	// Holder is the worker that claimed the run, Incarnation its process, and
	// Heartbeat the number of its latest heartbeat at that time. Claim is the number of
	// the claim, or zero if it has none.
	Holder      string `json:"holder,omitempty"`
	Incarnation int64  `json:"incarnation,omitzero"`
	Heartbeat   int64  `json:"beat,omitzero"`
	Claim       int64  `json:"claim,omitzero"`

	// Yields means that the run was taken back because another one was
	// requested. It starts when no other run of its job is unfinished.
	Yields bool `json:"yields,omitzero"`

	// Recall is the reason for a recall that has no answer yet. Cancel is the
	// reason why the run must end, even if it has started.
	Recall string `json:"recall,omitempty"`
	Cancel string `json:"cancel,omitempty"`

	// Started is the time when its worker announced the start. Late is the
	// delay of the last notice that reported the run as late. Long means that a
	// notice has reported the run as long.
	Started time.Time     `json:"started,omitzero"`
	Late    time.Duration `json:"late_ms,omitzero"`
	Long    bool          `json:"long,omitzero"`

	// Location is where the attempt goes on without its worker, or "" if it does not. Takeovers
	// and Stop are as in run.Run. See hand_over.go.
	Location  string `json:"location,omitempty"`
	Takeovers int    `json:"takeovers,omitzero"`
	Stop      string `json:"stop,omitempty"`

	// FanOut is set on a parent, which counts as started and has no holder. Parent and Host are set on its
	// children, which have neither Backfill nor Override of their own. See fan_out.go.
	FanOut *FanOut `json:"fan_out,omitzero"`
	Parent run.ID  `json:"parent,omitempty"`
	Host   string  `json:"host,omitempty"`

	// Permit is set while the attempt waits for a lock or holds it. It is replaced and never changed in place.
	Permit *Permit `json:"permit,omitzero"`

	// Backfill is the ID of the run's backfill. Own contains the settings that
	// replace those of its job.
	Backfill string    `json:"backfill,omitempty"`
	Override *Override `json:"own,omitempty"`
}

// Deferred is a due time that waits for an unfinished run.
type Deferred struct {
	ID      run.ID      `json:"run"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger"`
	// Override and Backfill belong to the future run. Backfill is never written,
	// because runs of a backfill are not deferred.
	Override *Override `json:"own,omitempty"`
	Backfill string    `json:"-"`
	// Late is as in Active.
	Late time.Duration `json:"late_ms,omitzero"`
}

// Summary is the result of a run.
type Summary struct {
	ID       run.ID    `json:"run"`
	Due      time.Time `json:"due"`
	State    run.State `json:"state"`
	Attempts int       `json:"attempts"`
	EndedAt  time.Time `json:"ended_at"`
	// Took is the duration of the last attempt, or zero if it is unknown.
	Took time.Duration `json:"took_ms,omitzero"`
}

// took returns the duration of an attempt in whole milliseconds, as in records.
// It is at least one if the attempt ran.
func took(o *run.Outcome) time.Duration {
	if o == nil || o.StartedAt.IsZero() || o.EndedAt.Before(o.StartedAt) {
		return 0
	}
	return min(max(o.EndedAt.Sub(o.StartedAt).Truncate(time.Millisecond), time.Millisecond), job.MaxDuration)
}

const (
	maxRecent = 10
	// maxReopened is how many further results are kept while their due times may be
	// decided again (reopen). Readers take 100 in all.
	maxReopened = 90
	// maxRequests and requestsFor limit how many requests of a job are
	// remembered, and for how long.
	maxRequests = 1000
	requestsFor = 24 * time.Hour
	// maxDeferred is the maximum number of deferred due times of a job.
	maxDeferred = 100
)

// Seen is a request that was carried out: the hash of its ID, and the time in
// minutes since 1970.
type Seen struct {
	ID string `json:"id"`
	At int64  `json:"at"`
}

// key returns the key of the latest dispatch of a.
func (a *Active) key() run.Key { return run.Key{ID: a.ID, Fence: a.Fence} }

// queued records that a is on a queue and that no worker holds it.
func (a *Active) queued(at time.Time) {
	a.State, a.Staged, a.Waits = run.StateQueued, at.UTC(), ""
	a.Started, a.Long, a.Yields = time.Time{}, false, false
	a.release()
}

// release records that no worker holds a and that it is not recalled.
func (a *Active) release() { a.Holder, a.Incarnation, a.Heartbeat, a.Claim, a.Recall = "", 0, 0, 0, "" }

// wait takes a off all queues, with a reason. An attempt that cannot start keeps nobody from its lock.
func (a *Active) wait(reason string) {
	if a.Takeovers == 0 && run.BareReason(reason) != run.ReasonLock {
		a.Permit = nil
	}
	a.State, a.Waits = run.StateWaiting, reason
	a.release()
}

// heldBy reports whether the member and incarnation that sent ev hold a.
func (a *Active) heldBy(ev *run.Event) bool {
	return a.Holder == ev.By && a.Incarnation == ev.Incarnation
}

// adoptedBy reports whether a later process of the worker that holds a sent ev.
func (a *Active) adoptedBy(ev *run.Event) bool {
	return a.held() && a.Holder == ev.By && a.Incarnation < ev.Incarnation
}

// markRecalled records that a is recalled or, with cancel, that it must end even if it
// has started.
func (a *Active) markRecalled(reason string, cancel bool) {
	if cancel {
		a.Cancel = reason
	} else {
		a.Recall = reason
	}
}

// await lets a wait for its next attempt.
func (a *Active) await(attempt int, at time.Time) {
	a.Attempt, a.NotBefore, a.State, a.Hops = attempt, at.UTC(), run.StateWaiting, 0
	a.Takeovers, a.Permit = 0, nil
}

// note handles a report that a was claimed or is starting. It reports whether
// this changed a. For all other reports, the shard decides what follows.
//
// A run on a queue belongs to the worker that first reports a claim. If another
// worker announces its start, a counts as started as well: the command may be
// running and must not be started again.
func (a *Active) note(ev *run.Event) bool {
	switch ev.Type {
	case run.EventClaimed:
		switch {
		case ev.Adopts:
			a.State, a.Recall = run.StateStarted, ""
		case a.State == run.StateQueued:
			a.State = run.StateClaimed
		default:
			return false
		}
		a.Holder, a.Incarnation, a.Heartbeat, a.Claim = ev.By, ev.Incarnation, ev.Heartbeat, ev.Claim
	case run.EventStarting:
		if a.State == run.StateQueued {
			a.Holder, a.Incarnation = ev.By, ev.Incarnation
		}
		a.State, a.Recall = run.StateStarted, ""
		if a.Started.IsZero() {
			a.Started = ev.At.UTC()
		}
	case run.EventFinished, run.EventReturned, run.EventDropped, run.EventEnqueued, run.EventSkipped,
		run.EventRecalling, run.EventRetrying, run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventSignal, run.EventBackfill, run.EventDeferred:
		return false
	}
	return true
}

// concerns returns the run that a report is about. It returns nil if the report
// is about an old dispatch, or if another member holds the run.
func (st *JobState) concerns(ev *run.Event) *Active {
	a := st.find(ev.Run)
	if a == nil || a.key() != ev.Key() || a.State == run.StateWaiting || a.FanOut != nil {
		return nil
	}
	switch ev.Type {
	case run.EventClaimed:
		if ev.Adopts && !a.adoptedBy(ev) || !ev.Adopts && a.State != run.StateQueued && !a.heldBy(ev) {
			return nil
		}
	case run.EventFinished:
		if !a.heldBy(ev) {
			return nil
		}
	case run.EventReturned, run.EventDropped:
		if a.State != run.StateQueued && !a.heldBy(ev) {
			return nil
		}
	case run.EventStarting, run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying,
		run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventSignal, run.EventBackfill, run.EventDeferred:
	}
	return a
}

// indexOf returns the index of the active run with the ID, and whether there is
// one.
func (st *JobState) indexOf(id run.ID) (int, bool) {
	return slices.BinarySearchFunc(st.Active, id, func(a Active, id run.ID) int { return cmp.Compare(a.ID, id) })
}

// find returns the active run with the ID, or nil. The pointer is valid until a
// run begins or ends.
func (st *JobState) find(id run.ID) *Active {
	if i, ok := st.indexOf(id); ok {
		return &st.Active[i]
	}
	return nil
}

// insert adds a run to the active ones, which must not contain it.
func (st *JobState) insert(a Active) *Active {
	i, _ := st.indexOf(a.ID)
	st.Active = slices.Insert(st.Active, i, a)
	return &st.Active[i]
}

// active returns the run with this key if it is the latest dispatch.
func (st *JobState) active(key run.Key) *Active {
	if st == nil {
		return nil
	}
	if a := st.find(key.ID); a != nil && a.Fence == key.Fence {
		return a
	}
	return nil
}

// remove removes the active run with the ID.
func (st *JobState) remove(id run.ID) {
	if i, ok := st.indexOf(id); ok {
		st.Active = slices.Delete(st.Active, i, i+1)
	}
}

// knows reports whether the run waits, is unfinished, or is among the last results.
func (st *JobState) knows(id run.ID) bool {
	return st.remembers(id) || st.Links.waiting(id) != nil || slices.ContainsFunc(st.Deferred, func(d Deferred) bool { return d.ID == id })
}

// remembers reports whether the run is among the last results, or will be when it ends.
func (st *JobState) remembers(id run.ID) bool {
	return st.find(id) != nil || slices.ContainsFunc(st.Recent, func(r Summary) bool { return r.ID == id })
}

// remember adds the result of a run to Recent, before the run is removed from
// Active. It leaves out due times that an edit has removed. A later edit may
// bring them back, and then they must run.
func (st *JobState) remember(sum Summary, reason string) {
	a := st.find(sum.ID)
	if a != nil {
		st.noteHealth(a, sum.State, reason)
	}
	if a != nil && a.IsChild() {
		st.countChild(a, sum, reason)
		return
	}
	if a != nil {
		st.ranOne(a.Backfill, sum.State)
	}
	if st.Watch != nil && (a == nil || a.Trigger != run.TriggerBackfill) {
		st.Watch.ended(sum)
	}
	if sum.State == run.StateSkipped && reason == run.ReasonEdited {
		return
	}
	st.Recent = append(st.Recent, sum)
	over := len(st.Recent) - maxRecent
	newest, last := st.decisive()
	st.Recent = slices.DeleteFunc(st.Recent, func(r Summary) bool {
		if over <= 0 || r.ID == newest || r.ID == last || over <= maxReopened && r.Due.After(st.Through) {
			return false
		}
		over--
		return true
	})
}

// succeed ends a according to the worker's report of its success.
func (st *JobState) succeed(a *Active, ev *run.Event) {
	st.remember(Summary{
		ID: a.ID, Due: a.Due, State: run.StateSucceeded, Attempts: a.Attempt, EndedAt: ev.At.UTC(), Took: took(ev.Outcome),
	}, "")
	st.remove(a.ID)
}

// hasSeen reports whether the request was carried out before.
func (st *JobState) hasSeen(request string) bool {
	id := hashed(request)
	return slices.Contains(st.Requests, request) || slices.ContainsFunc(st.Seen, func(s Seen) bool { return s.ID == id })
}

// markSeen remembers that the request was carried out, and forgets old ones.
func (st *JobState) markSeen(request string, now time.Time) {
	minute := now.Unix() / 60
	st.Seen = slices.DeleteFunc(st.Seen, func(s Seen) bool { return s.At < minute-int64(requestsFor/time.Minute) })
	st.Seen = append(st.Seen, Seen{hashed(request), minute})
	if over := len(st.Seen) - maxRequests; over > 0 {
		st.Seen = slices.Delete(st.Seen, 0, over)
	}
}

// hashed returns 8 bytes of the hash of a request's ID. The sender chooses the
// length of the ID, so storing the ID itself could take much room.
func hashed(request string) string {
	sum := sha256.Sum256([]byte(request))
	return base64.RawURLEncoding.EncodeToString(sum[:8])
}
