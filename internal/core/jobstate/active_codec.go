package jobstate

import (
	"encoding/json/jsontext"
	"encoding/json/v2"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Records do not store a run's phase. An ActiveRecord has the fields State and Yields instead, which every release
// can read, and this file converts between the two.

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
	r.Yields = a.Phase == phase.Displaced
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
	}
	return nil
}
