package timer

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// MaxStory is how many changes a timer remembers.
	MaxStory = 10
	// KeepEnded is how long a timer is remembered after it has fired or was cancelled.
	KeepEnded = 24 * time.Hour
)

// Result says what has happened to a timer, or what a request has done.
type Result string

// The first five results are changes of a timer. A request with one of the others has had no effect.
const (
	Set       Result = "set"
	Replaced  Result = "replaced"
	Cancelled Result = "cancelled"
	Fired     Result = "fired"
	TooLate   Result = "too_late" // a cancel came after it had fired

	Repeated Result = "repeated"  // the same request, or a later one, had come before
	NotFound Result = "not_found" // a cancel names a key that the job does not have, or has forgotten
	Full     Result = "full"      // the job or its shard has no room for another timer
	Invalid  Result = "invalid"
)

// Results returns all results.
func Results() []Result { return append(changes(), Repeated, NotFound, Full, Invalid) }

// State is where a timer stands.
type State string

// The states.
const (
	StatePending   State = "pending"
	StateFired     State = "fired"
	StateCancelled State = "cancelled"
)

// Timer is what a job knows of a key. All its times are whole milliseconds.
type Timer struct {
	Key string
	// Params are those that the last request has given. An ended timer has none.
	Params map[string]string
	// Story has its latest changes, oldest first.
	Story []Change
	// origin is that of the latest request.
	origin Origin
}

// Origin orders the requests for a key if the timers topic has several partitions. Otherwise it is zero.
type Origin struct {
	Partition int32
	Timestamp int64 // of the record, in milliseconds
}

// Change is one step in the story of a timer.
type Change struct {
	Result Result
	// Time is when the shard has made the change. At is the time for which the timer was set then.
	Time, At time.Time
	// Run is the run that has fired, on Fired and TooLate. On Set, it is a requeue that waits as a timer.
	Run run.ID
	// request is the hash of the request's ID, or zero. On Fired, it is the hash of the time and the parameters.
	request uint64
}

// Requeues reports whether c has set the timer for the requeue Run.
func (c Change) Requeues() bool { return c.Result == Set && c.Run != "" }

// Last returns the latest change, or zero if there is none.
func (t *Timer) Last() Change {
	if len(t.Story) == 0 {
		return Change{}
	}
	return t.Story[len(t.Story)-1]
}

// State returns where t stands, or "" if its key is unknown.
func (t *Timer) State() State {
	switch t.Last().Result {
	case Set, Replaced:
		return StatePending
	case Fired, TooLate:
		return StateFired
	case Cancelled:
		return StateCancelled
	case Repeated, NotFound, Full, Invalid:
	}
	return ""
}

// Due returns when a pending timer fires: at its time, or when it was set if that time had passed.
func (t *Timer) Due() time.Time {
	last := t.Last()
	return slices.MaxFunc([]time.Time{last.At, last.Time}, time.Time.Compare)
}

// EndedAt returns when a timer that is not pending has fired or was cancelled.
func (t *Timer) EndedAt() (at time.Time) {
	for _, c := range slices.Backward(t.Story) {
		if c.Result == Set || c.Result == Replaced {
			break
		}
		at = c.Time
	}
	return at
}

// beforeSet returns t as it was when it last ended. Its story is empty if it never has.
func (t *Timer) beforeSet() Timer {
	before := Timer{Key: t.Key, Story: t.Story, origin: t.origin}
	for before.State() == StatePending {
		before.Story = before.Story[:len(before.Story)-1]
	}
	return before
}

// ApplyFrom is like Apply, but lets a request give way to a later one that was read first from another
// partition. For that, it also remembers the cancel of an unknown key.
func (t *Timer) ApplyFrom(from Origin, r *run.TimerRequest, now time.Time) (result Result, changed bool) {
	switch {
	case from == Origin{}:
		return t.Apply(r, now)
	case from.Partition != t.origin.Partition && from.Timestamp < t.origin.Timestamp:
		return Repeated, false
	}
	t.origin = Origin{from.Partition, min(from.Timestamp, now.UnixMilli())} // or a wrong clock would shut later requests out
	if result, _ = t.Apply(r, now); result == NotFound {
		t.add(Change{Result: Cancelled, At: roundUp(now)}, now)
	}
	return result, true
}

// Apply carries out a valid request. It reports whether that has changed t.
func (t *Timer) Apply(r *run.TimerRequest, now time.Time) (result Result, changed bool) {
	last, state := t.Last(), t.State()
	c := Change{Result: Set, At: roundUp(r.At)}
	if r.ID != "" {
		c.request = hash(r.Type, r.ID)
	}
	switch cancels := r.Type == run.TimerCancel; {
	case cancels && state == "":
		return NotFound, false
	case cancels && (last.Result == Cancelled || last.Result == TooLate) && (r.ID == "" || t.remembers(c.request)):
		// A cancel with a new ID is kept even so, or its repetition would cancel a later timer.
		return last.Result, false
	case t.remembers(c.request):
		return Repeated, false
	case cancels && state == StateFired:
		c.Result, c.At, c.Run = TooLate, last.At, last.Run
	case cancels:
		c.Result, c.At, t.Params = Cancelled, last.At, nil
	case state != "" && t.repeats(hash(c.At.UnixMilli(), r.Params)):
		return Repeated, false
	case state == StatePending:
		c.Result, t.Params = Replaced, r.Params
	default:
		t.Params = r.Params
	}
	t.add(c, now)
	return c.Result, true
}

// Requeue makes t, which is not pending, wait for room for the requeue id of one of its runs.
func (t *Timer) Requeue(id run.ID, due time.Time, params map[string]string, now time.Time) {
	t.Params = params
	t.add(Change{Result: Set, At: due, Run: id}, now)
}

// HasRun reports whether the story names a run.
func (t *Timer) HasRun(id run.ID) bool {
	return slices.ContainsFunc(t.Story, func(c Change) bool { return c.Run == id })
}

// RequestedAfter returns the latest set or cancel if it was made after a time, or else zero. A cancel that was
// too late does not count, because its sender was told that the run takes place.
func (t *Timer) RequestedAfter(at time.Time) Change {
	for _, c := range slices.Backward(t.Story) {
		if c.Run == "" && c.Time.After(at) {
			return c
		}
	}
	return Change{}
}

// Letter returns the dead letter of a pending timer whose job is deleted. It has the values that include
// its defaults, if a request has room for them.
func (t *Timer) Letter(job, by string, values map[string]string, now time.Time) run.DeadLetter {
	request := run.TimerRequest{Job: job, Type: run.TimerSet, Key: t.Key, At: t.Last().At, Params: values}
	if request.CheckForm() != nil {
		request.Params = t.Params
	}
	// The ID of a webhook's request is its key. Without it, a delivery that was
	// requeued would run again when its sender repeats it.
	if t.Last().request == hash(run.TimerSet, t.Key) {
		request.ID = t.Key
	}
	return DeletedLetter(request, by, now)
}

// DeletedLetter returns the dead letter of a timer whose job is deleted. Its value is the request that sets it again.
func DeletedLetter(set run.TimerRequest, by string, now time.Time) run.DeadLetter {
	value, _ := json.Marshal(set, json.Deterministic(true)) // it was read from JSON
	return run.DeadLetter{At: now.UTC(), By: by, Reason: run.ReasonTimerDeleted, Key: []byte(set.Job), Value: value}
}

// Fire ends a pending timer with its run.
func (t *Timer) Fire(id run.ID, now time.Time) {
	t.add(Change{Result: Fired, At: t.Last().At, Run: id, request: t.content()}, now)
	t.Params = nil
}

func (t *Timer) content() uint64 { return hash(t.Last().At.UnixMilli(), t.Params) }

// repeats reports whether t is pending with that time and those parameters, or has fired with them.
func (t *Timer) repeats(content uint64) bool {
	return t.State() == StatePending && t.content() == content || t.remembers(content)
}

func (t *Timer) remembers(request uint64) bool {
	return request != 0 && slices.ContainsFunc(t.Story, func(c Change) bool { return c.request == request })
}

func (t *Timer) add(c Change, now time.Time) {
	c.Time = now.Truncate(time.Millisecond).UTC()
	t.Story = append(t.Story[max(len(t.Story)+1-MaxStory, 0):], c)
}

// roundUp returns a time in whole milliseconds, so that a timer is never early.
func roundUp(at time.Time) time.Time {
	return at.Add(time.Millisecond - 1).Truncate(time.Millisecond).UTC()
}

// hash is stored, so it must not change. fmt sorts the keys of a map.
func hash(first, second any) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%v %q", first, second))
	return binary.BigEndian.Uint64(sum[:])
}

// Answer tells the sender of a request with a Reply what it has done, and where its timer stands now.
type Answer struct {
	Reply  string `json:"reply"`
	Result Result `json:"result"`
	// Why explains Full and Invalid.
	Why   string    `json:"why,omitempty"`
	State State     `json:"state,omitempty"`
	At    time.Time `json:"at,omitzero"`
	Run   run.ID    `json:"run,omitempty"`
	// Paused says that the job is paused, so that its timers wait.
	Paused bool `json:"paused,omitzero"`
	// Held has the names of the job's holds, for which its timers wait too.
	Held []string `json:"held,omitempty"`
}
