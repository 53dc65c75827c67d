package model

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// packedNeeds is what a body has about needs, hosts, timers, marks and outputs. It is JSON, because few runs have it.
type packedNeeds struct {
	Needs  []run.NeedStatus `json:"needs,omitempty"`
	Until  time.Time        `json:"until,omitzero"`
	Marked *ledger.Mark     `json:"marked,omitempty"`

	OtherParams bool         `json:"other_params,omitzero"`
	Orphaned    bool         `json:"orphaned,omitzero"`
	MissedBy    run.MissedBy `json:"missed_by,omitempty"`
	// These are by the index of their attempt.
	Outputs map[int]map[string]string `json:"outputs,omitempty"`
	Killed  map[int]string            `json:"killed,omitempty"`
	Daemons map[int]string            `json:"daemons,omitempty"`
	Remarks map[int]run.Remarks       `json:"remarks,omitempty"`

	TimerKey    string           `json:"timer,omitempty"`
	Parent      run.ID           `json:"parent,omitempty"`
	Host        string           `json:"host,omitempty"`
	Hosts       []string         `json:"hosts,omitempty"`
	HostResults *run.HostResults `json:"host_results,omitzero"`
}

// packNeeds returns the packedNeeds of a run, or "" if it has none.
func packNeeds(r *ledger.Run) string {
	p := packedNeeds{
		Needs: r.Needs, Until: r.NeedsUntil, Marked: r.Marked, OtherParams: r.OtherParams, MissedBy: r.MissedBy, TimerKey: r.TimerKey,
		Parent: r.Parent, Host: r.Host, Hosts: r.Hosts, HostResults: r.HostResults, Orphaned: r.Orphaned,
	}
	for i := range r.Attempts {
		if o := r.Attempts[i].Outcome; o != nil && len(o.Outputs) > 0 {
			if p.Outputs == nil {
				p.Outputs = map[int]map[string]string{}
			}
			p.Outputs[i] = o.Outputs
		}
		if o := r.Attempts[i].Outcome; o != nil {
			p.Killed = withValue(p.Killed, i, o.Killed)
			p.Daemons = withValue(p.Daemons, i, o.Daemons)
			p.Remarks = withValue(p.Remarks, i, o.Remarks)
		}
	}
	hasLists := len(p.Needs)+len(p.Outputs)+len(p.Killed)+len(p.Daemons)+len(p.Remarks) > 0
	hasValues := p.TimerKey != "" || !p.Until.IsZero() || p.Marked != nil || p.OtherParams || p.Orphaned || p.MissedBy != ""
	if !hasLists && !hasValues && !r.IsChild() && !r.IsParent() {
		return ""
	}
	text, _ := topic.Marshal(p) // never fails for what was read from JSON
	return string(text)
}

// withValue adds the value of an attempt to values, which may be nil, unless it is zero.
func withValue[T comparable](values map[int]T, attempt int, value T) map[int]T {
	var zero T
	if value == zero {
		return values
	}
	if values == nil {
		values = map[int]T{}
	}
	values[attempt] = value
	return values
}

// unpackNeeds adds packedNeeds to a run that has its attempts, and reports whether they are sound.
func unpackNeeds(text string, into *ledger.Run) bool {
	var p packedNeeds
	if topic.Unmarshal([]byte(text), &p) != nil {
		return false
	}
	into.Needs, into.NeedsUntil, into.Marked, into.TimerKey = p.Needs, p.Until, p.Marked, p.TimerKey
	into.OtherParams, into.Orphaned, into.MissedBy = p.OtherParams, p.Orphaned, p.MissedBy
	into.Parent, into.Host, into.Hosts, into.HostResults = p.Parent, p.Host, p.Hosts, p.HostResults
	for i, outputs := range p.Outputs {
		if i < 0 || i >= len(into.Attempts) || into.Attempts[i].Outcome == nil {
			return false
		}
		into.Attempts[i].Outcome.Outputs = outputs
	}
	for i := range into.Attempts {
		if o := into.Attempts[i].Outcome; o != nil {
			o.Killed, o.Daemons, o.Remarks = p.Killed[i], p.Daemons[i], p.Remarks[i]
		}
	}
	return true
}
