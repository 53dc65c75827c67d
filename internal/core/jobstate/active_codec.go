package jobstate

import (
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ActiveRecord is an Active as records and the API have it. In place of the phase and the reason, it
// has State, Waits and Yields, which all releases read.
type ActiveRecord struct {
	ID               run.ID        `json:"run"`
	Due              time.Time     `json:"due"`
	NotBefore        time.Time     `json:"not_before"`
	Trigger          run.Trigger   `json:"trigger"`
	Attempt          int           `json:"attempt"`
	Fence            int64         `json:"fence,omitzero"`
	Hops             int           `json:"hops,omitzero"`
	State            run.State     `json:"state"`
	Cluster          string        `json:"cluster"`
	Staged           time.Time     `json:"staged,omitzero"`
	Waits            run.Reason    `json:"waits,omitempty"`
	HeldUntil        time.Time     `json:"held_until,omitzero"`
	Ready            time.Time     `json:"ready,omitzero"`
	Stranded         time.Time     `json:"stranded,omitzero"`
	Waited           time.Duration `json:"waited_ms,omitzero"`
	Holder           string        `json:"holder,omitempty"`
	Incarnation      int64         `json:"incarnation,omitzero"`
	Heartbeat        int64         `json:"beat,omitzero"`
	Claim            int64         `json:"claim,omitzero"`
	Yields           bool          `json:"yields,omitzero"`
	Recall           string        `json:"recall,omitempty"`
	Cancel           string        `json:"cancel,omitempty"`
	Started          time.Time     `json:"started,omitzero"`
	Late             time.Duration `json:"late_ms,omitzero"`
	Long             bool          `json:"long,omitzero"`
	PinnedTo         string        `json:"pinned_to,omitempty"`
	Silent           time.Time     `json:"silent,omitzero"`
	CancelledUnknown bool          `json:"cancelled_unknown,omitzero"`
	Location         string        `json:"location,omitempty"`
	Takeovers        int           `json:"takeovers,omitzero"`
	Stop             string        `json:"stop,omitempty"`
	FanOut           *FanOut       `json:"fan_out,omitzero"`
	Parent           run.ID        `json:"parent,omitempty"`
	Host             string        `json:"host,omitempty"`
	Permit           *Permit       `json:"permit,omitzero"`
	Backfill         string        `json:"backfill,omitempty"`
	Override         *Override     `json:"own,omitempty"`
}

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
	if a.Phase != phase.Undecided {
		r.Waits = a.Reason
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
	a.Reason = r.Waits
	switch {
	case r.State == run.StateStarted:
		a.Phase = phase.Running
	case r.State == run.StateClaimed:
		a.Phase = phase.Claimed
	case r.State != run.StateWaiting:
		a.Phase = phase.Dispatched
	case r.Yields && r.Waits == "":
		a.Phase = phase.Displaced
	default:
		a.Phase = a.phaseOfWait(r.Waits)
		a.Legacy.Yields = r.Yields
	}
	return nil
}

// plainFields copies the fields that are the same in both forms.
func (a *Active) plainFields() ActiveRecord {
	return ActiveRecord{
		ID:               a.ID,
		Due:              a.Due,
		NotBefore:        a.NotBefore,
		Trigger:          a.Trigger,
		Attempt:          a.Attempt,
		Fence:            a.Fence,
		Hops:             a.Hops,
		Cluster:          a.Cluster,
		Staged:           a.Staged,
		HeldUntil:        a.HeldUntil,
		Ready:            a.Ready,
		Stranded:         a.Stranded,
		Waited:           a.Waited,
		Holder:           a.Holder,
		Incarnation:      a.Incarnation,
		Heartbeat:        a.Heartbeat,
		Claim:            a.Claim,
		Recall:           a.Recall,
		Cancel:           a.Cancel,
		Started:          a.Started,
		Late:             a.Late,
		Long:             a.Long,
		PinnedTo:         a.PinnedTo,
		Silent:           a.Silent,
		CancelledUnknown: a.CancelledUnknown,
		Location:         a.Location,
		Takeovers:        a.Takeovers,
		Stop:             a.Stop,
		FanOut:           a.FanOut,
		Parent:           a.Parent,
		Host:             a.Host,
		Permit:           a.Permit,
		Backfill:         a.Backfill,
		Override:         a.Override,
	}
}

func (r *ActiveRecord) plainFields() Active {
	return Active{
		ID:               r.ID,
		Due:              r.Due,
		NotBefore:        r.NotBefore,
		Trigger:          r.Trigger,
		Attempt:          r.Attempt,
		Fence:            r.Fence,
		Hops:             r.Hops,
		Cluster:          r.Cluster,
		Staged:           r.Staged,
		HeldUntil:        r.HeldUntil,
		Ready:            r.Ready,
		Stranded:         r.Stranded,
		Waited:           r.Waited,
		Holder:           r.Holder,
		Incarnation:      r.Incarnation,
		Heartbeat:        r.Heartbeat,
		Claim:            r.Claim,
		Recall:           r.Recall,
		Cancel:           r.Cancel,
		Started:          r.Started,
		Late:             r.Late,
		Long:             r.Long,
		PinnedTo:         r.PinnedTo,
		Silent:           r.Silent,
		CancelledUnknown: r.CancelledUnknown,
		Location:         r.Location,
		Takeovers:        r.Takeovers,
		Stop:             r.Stop,
		FanOut:           r.FanOut,
		Parent:           r.Parent,
		Host:             r.Host,
		Permit:           r.Permit,
		Backfill:         r.Backfill,
		Override:         r.Override,
	}
}
