package ledger

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Run is a run as far as the log describes it.
type Run struct {
	ID      run.ID      `json:"run"`
	Job     string      `json:"job"`
	Cluster string      `json:"cluster,omitempty"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger,omitempty"`

	// State is the state of the run. Reason explains it if the last attempt's
	// outcome does not. After a worker's report, and before the shard has
	// decided, State is that of the attempt and EndedAt is zero.
	State  run.State `json:"state"`
	Reason string    `json:"reason,omitempty"`

	EnqueuedAt time.Time `json:"enqueued_at,omitzero"`
	EndedAt    time.Time `json:"ended_at,omitzero"`

	// NotBefore is when the latest attempt starts, or when the next one will.
	NotBefore time.Time `json:"not_before,omitzero"`

	// Version is the version of the definition that the run uses; events of
	// early releases do not contain it. EnvNames are the variables that the
	// request set. Backfill is the ID of the run's backfill, if any.
	Version  string   `json:"version,omitempty"`
	EnvNames []string `json:"env_names,omitempty"`
	Backfill string   `json:"backfill,omitempty"`

	// Params are the values of the job's parameters, including defaults.
	Params map[string]string `json:"params,omitempty"`
	// OtherParams says that the run repeats a due time with other parameters, so that its end is not the result of that.
	OtherParams bool `json:"other_params,omitzero"`
	// Orphaned says that the run belongs to a deleted job, and that another has taken the name. MissedBy is as in run.Event.
	Orphaned bool         `json:"orphaned,omitzero"`
	MissedBy run.MissedBy `json:"missed_by,omitempty"`
	// TimerKey is the key of the timer that has made the run, or its original.
	TimerKey string `json:"timer_key,omitempty"`

	// Original is the run that a requeue or a replay repeats; events of earlier
	// releases do not contain it.
	Original run.ID `json:"original,omitempty"`

	// DiscardedAt is when somebody decided that the dead run will not run
	// again.
	DiscardedAt time.Time `json:"discarded_at,omitzero"`

	// Needs has the last news about each need of the run, and NeedsUntil is the end of its
	// needs_timeout. A need whose job is hidden from the reader has no Job.
	Needs      []run.NeedStatus `json:"needs,omitempty"`
	NeedsUntil time.Time        `json:"needs_until,omitzero"`

	// Marked is set if somebody marked the run as succeeded.
	Marked *Mark `json:"marked,omitempty"`

	// Parent and Host are set on the part of a run that is on one host. Hosts and, at its end,
	// HostResults are set on that parent, which alone is the result of the due time.
	Parent      run.ID           `json:"parent,omitempty"`
	Host        string           `json:"host,omitempty"`
	Hosts       []string         `json:"hosts,omitempty"`
	HostResults *run.HostResults `json:"host_results,omitzero"`

	// Hops counts how often the run was returned and placed again.
	Hops int `json:"hops,omitzero"`

	Attempts []Attempt `json:"attempts"`

	// Notes lists at most MaxNotes changes in log order. NotesCut counts those
	// that were left out.
	Notes    []Note `json:"notes,omitempty"`
	NotesCut int    `json:"notes_cut,omitzero"`

	// Fence is the fence of the latest dispatch; reports about older ones
	// are ignored. It is not part of answers, but Put needs it.
	Fence int64 `json:"-"`
}

// Attempt is an attempt of a run.
type Attempt struct {
	Number int       `json:"attempt"`
	Fence  int64     `json:"fence"`
	State  run.State `json:"state"`
	Worker string    `json:"worker,omitempty"`

	EnqueuedAt time.Time `json:"enqueued_at,omitzero"`
	NotBefore  time.Time `json:"not_before,omitzero"`
	ClaimedAt  time.Time `json:"claimed_at,omitzero"`

	// StartedAt is when the worker announced the start, or, once the outcome is
	// known, when the command started.
	StartedAt time.Time    `json:"started_at,omitzero"`
	Outcome   *run.Outcome `json:"outcome,omitempty"`
}

// Note is a change in the course of a run, such as a loss or a return.
type Note struct {
	At      time.Time     `json:"at"`
	Type    run.EventType `json:"type"`
	Attempt int           `json:"attempt,omitzero"`
	By      string        `json:"by,omitempty"`
	Reason  string        `json:"reason,omitempty"`
}

// Skip is a range of due times that did not run, with the reason: Count of them
// from Due through Through. Count is zero if their number is unknown. A single
// skipped due time is a Run.
type Skip struct {
	Job     string    `json:"job"`
	Due     time.Time `json:"due"`
	Through time.Time `json:"through"`
	Count   int       `json:"count,omitzero"`
	Reason  string    `json:"reason"`
	At      time.Time `json:"at"`
	By      string    `json:"by,omitempty"`

	// MissedBy is as in run.Event.
	MissedBy run.MissedBy `json:"missed_by,omitempty"`
}

// Refusal is a request that the shard did not carry out. A refused request for a run
// is a skipped Run instead.
type Refusal struct {
	Request string          `json:"request"`
	Type    run.RequestType `json:"type"`
	At      time.Time       `json:"at"`
	AskedBy string          `json:"asked_by,omitempty"`
	Reason  string          `json:"reason"`
}

// MaxNotes limits the notes of a run.
const MaxNotes = 100

// Ended reports whether the shard has decided that the run is over.
func (r *Run) Ended() bool { return !r.EndedAt.IsZero() }

// HasExcerpt reports whether the run quotes output.
func (r *Run) HasExcerpt() bool {
	return slices.ContainsFunc(r.Attempts, func(a Attempt) bool { return a.Outcome.HasExcerpt() })
}

// times returns when the known events of the run happened.
func (r *Run) times() []time.Time {
	all := []time.Time{r.EnqueuedAt, r.EndedAt}
	for _, a := range r.Attempts {
		all = append(all, a.EnqueuedAt, a.ClaimedAt, a.StartedAt)
		if a.Outcome != nil {
			all = append(all, a.Outcome.EndedAt)
		}
	}
	for _, n := range r.Notes {
		all = append(all, n.At)
	}
	return slices.DeleteFunc(all, time.Time.IsZero)
}

// UpdatedAt returns the time of the run's latest event.
func (r *Run) UpdatedAt() time.Time {
	return slices.MaxFunc(append(r.times(), time.Time{}), time.Time.Compare)
}

// Last returns the latest attempt, or false if there is none.
func (r *Run) Last() (Attempt, bool) {
	if len(r.Attempts) == 0 {
		return Attempt{}, false
	}
	return r.Attempts[len(r.Attempts)-1], true
}

// Lateness returns how late the attempt started. It returns false if the
// attempt has not started or its time is unknown. Workers announce starts
// shortly before they are due; until the outcome is known, such a start counts
// as punctual.
func (a Attempt) Lateness() (time.Duration, bool) {
	if a.StartedAt.IsZero() || a.NotBefore.IsZero() || a.Outcome != nil && a.Outcome.StartFailure != "" {
		return 0, false
	}
	late := a.StartedAt.Sub(a.NotBefore)
	if a.Outcome == nil || a.Outcome.StartedAt.IsZero() { // announced shortly before it was due
		late = max(late, 0)
	}
	return late, true
}

// clone returns a copy that later events do not change.
func (r *Run) clone() Run {
	c := *r
	c.Attempts = slices.Clone(r.Attempts)
	c.Notes = slices.Clone(r.Notes)
	c.Needs = slices.Clone(r.Needs)
	return c
}

// attempt returns the attempt with the number, and creates it if necessary.
// Numbers grow in the log; if an attempt is missing there, it is missing here
// too.
func (r *Run) attempt(number int) *Attempt {
	for i := range r.Attempts {
		if r.Attempts[i].Number == number {
			return &r.Attempts[i]
		}
	}
	r.Attempts = append(r.Attempts, Attempt{Number: number})
	return &r.Attempts[len(r.Attempts)-1]
}

func (r *Run) note(e *run.Event) {
	if len(r.Notes) >= MaxNotes {
		r.NotesCut++
		return
	}
	r.Notes = append(r.Notes, Note{At: e.At, Type: e.Type, Attempt: e.Attempt, By: e.By, Reason: e.Reason})
}

// LastToWrite returns the number of the latest attempt that may have output, or
// 0. The output of a lost attempt was never counted, so it may have some.
func (r *Run) LastToWrite() int {
	for i, a := range slices.Backward(r.Attempts) {
		if a.Outcome == nil || a.Outcome.OutputBytes > 0 || a.Outcome.State == run.StateLost {
			return i + 1
		}
	}
	return 0
}

// BelongsTo reports whether r is a run of this job, and not of a deleted one of the same name.
func (r *Run) BelongsTo(c run.Creation) bool { return !r.Orphaned && c.Owns(r.Fence, r.EndedAt) }
