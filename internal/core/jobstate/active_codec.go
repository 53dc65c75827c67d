package jobstate

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// In place of the phase, an ActiveRecord has State and Yields, which all releases read.

// Legacy is what older releases need to know of a run, and this one does not.
type Legacy struct {
	// Yields says that a Waiting run has no place. They would count it as in progress.
	Yields bool
}

// LegacyOf returns the Legacy of a, which is about to wait for a reason. limited says that its job
// bounds the runs in progress.
func (st *JobState) LegacyOf(a *Active, reason run.Reason, limited bool) Legacy {
	contended := limited && len(st.Active) > 1
	return Legacy{Yields: contended && !a.IsRetry() && !reason.AwaitsTurn()}
}

// State returns the word that records and events have for the phase of a.
func (a *Active) State() run.State {
	switch {
	case a.Phase.InShard():
		return run.StateWaiting
	case a.Phase == phase.Dispatched:
		return run.StateQueued
	case a.Phase == phase.Claimed:
		return run.StateClaimed
	}
	return run.StateStarted
}

// MarshalJSONTo writes a as an ActiveRecord.
func (a *Active) MarshalJSONTo(out *jsontext.Encoder) error {
	r := a.plainFields()
	r.State = a.State()
	r.Yields = a.Phase == phase.Displaced || a.Legacy.Yields
	if a.Phase == phase.Undecided {
		r.Reason = ""
	}
	return json.MarshalEncode(out, &r)
}

// UnmarshalJSONFrom reads an ActiveRecord.
func (a *Active) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	var r ActiveRecord
	if err := json.UnmarshalDecode(in, &r); err != nil {
		return err
	}
	*a = r.plainFields()
	switch {
	case r.State == run.StateStarted:
		a.Phase = phase.Running
	case r.State == run.StateClaimed:
		a.Phase = phase.Claimed
	case r.State != run.StateWaiting:
		a.Phase = phase.Dispatched
	case r.Yields && r.Reason == "":
		a.Phase = phase.Displaced
	default:
		a.Phase = a.phaseOfWait(r.Reason)
		a.Legacy.Yields = r.Yields
	}
	return nil
}
