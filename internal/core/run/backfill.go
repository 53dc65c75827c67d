package run

import "time"

// Phase is the state of a backfill.
type Phase string

// The phases. Cancelled and done are final.
const (
	PhaseRunning   Phase = "running"
	PhasePaused    Phase = "paused"
	PhaseCancelled Phase = "cancelled"
	PhaseDone      Phase = "done"
)

// Progress is the progress of a backfill. It is part of the job's state until
// the backfill ends, and of its events.
type Progress struct {
	// ID is the ID of the request for the backfill. By and At say who sent it
	// and when.
	ID string    `json:"id" bound:"maxWho"`
	By string    `json:"by,omitempty" bound:"maxWho"`
	At time.Time `json:"at,omitzero"`

	// These fields are copied from the request.
	From       time.Time `json:"from"`
	To         time.Time `json:"to"`
	OnlyMissed bool      `json:"only_missed,omitzero"`
	Parallel   int       `json:"parallel,omitzero" bound:"run.MaxParallel"`
	// Params are the values for the job's parameters in each run.
	Params map[string]string `json:"params,omitempty" bound:"params"`

	Chain       *Chain `json:"chain,omitempty"`
	IgnoreNeeds bool   `json:"ignore_needs,omitzero"`

	Phase Phase `json:"phase" bound:"word"`
	// Through is the latest due time that was dispatched or skipped, or zero.
	Through time.Time `json:"through,omitzero"`

	// Begun counts the runs that were dispatched. The other fields count those
	// that have ended: Failed the dead ones, Other the cancelled and skipped
	// ones.
	Begun     int `json:"begun,omitzero" bound:"count"`
	Succeeded int `json:"succeeded,omitzero" bound:"count"`
	Failed    int `json:"failed,omitzero" bound:"count"`
	Other     int `json:"other,omitzero" bound:"count"`
}

// Unfinished returns how many runs have begun but not ended.
func (p *Progress) Unfinished() int { return p.Begun - p.Succeeded - p.Failed - p.Other }

// Ended counts a run that ended in the given state.
func (p *Progress) Ended(state State) {
	switch state {
	case StateSucceeded:
		p.Succeeded++
	case StateDead, StateFailed, StateTimedOut, StateLost:
		p.Failed++
	case StateCancelled, StateSkipped, StateQueued, StateClaimed, StateStarted, StateWaiting:
		p.Other++
	}
}

// Repairs reports whether the backfill is part of a chain that only makes up for what has not succeeded.
func (p *Progress) Repairs() bool { return p.Chain != nil && p.OnlyMissed }
