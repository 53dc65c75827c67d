package jobstate

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Override contains the settings that a run has instead of those of its job, because
// of its request or its needs. It is immutable.
type Override struct {
	// Env replaces and adds variables of the definition.
	Env map[string]string `json:"env,omitempty" bound:"ownEnv"`
	// Params are the values of the definition's parameters.
	Params map[string]string `json:"params,omitempty" bound:"params"`
	// OtherParams says that the run repeats a backfill whose parameters were not the defaults.
	OtherParams bool `json:"other_params,omitzero"`
	// Definition replaces the job's definition for a replay, and for a run that was created before an edit added a
	// need. It lacks the fields that only say when the job runs. Version is the version of the complete definition.
	Definition *job.Job `json:"definition,omitempty"`
	Version    string   `json:"version,omitempty" bound:"word"`
	// NeedsMet says that the run does not wait for the needs of its job any more. Inputs are the
	// outputs that it has got from them.
	NeedsMet bool              `json:"needs_met,omitzero"`
	Inputs   map[string]string `json:"inputs,omitempty" bound:"inputs"`
	// Met has the needs that the run had met when an edit added another one.
	Met []job.Need `json:"met,omitempty" bound:"job.MaxNeeds+1"`
	// IgnoresNeeds says that the request asked to ignore the job's needs, so the run also starts without their outputs.
	IgnoresNeeds bool `json:"ignores_needs,omitzero"`
	// TimerKey is the key of the timer that has created this run, or the run that this one repeats.
	TimerKey string `json:"timer_key,omitempty" bound:"run.MaxTimerKey"`
	// Hosts are those of the request, sorted.
	Hosts []string `json:"hosts,omitempty" bound:"job.MaxHosts,maxWho"`
}

// Size returns the approximate size of o in the state of a job, in bytes.
func (o *Override) Size() int {
	if o == nil {
		return 0
	}
	const rest, restOfTimer, restOfNeed = 512, 64, 48
	n := rest
	if o.TimerKey != "" && o.Definition == nil { // JSON may double the length of its texts
		n = restOfTimer + 2*len(o.TimerKey) + sizeOf(o.Params)
	}
	n += sizeOf(o.Env) + sizeOf(o.Params) + sizeOf(o.Inputs)
	for _, need := range o.Met {
		n += restOfNeed + len(need.Job)
	}
	for _, host := range o.Hosts {
		n += len(host)
	}
	if d := o.Definition; d != nil {
		n += job.Bytes(&d.Action) + sizeOf(d.Labels)
	}
	return n
}

// sizeOf returns the total length of the names and values in env.
func sizeOf(env map[string]string) int {
	n := 0
	for name, value := range env {
		n += len(name) + len(value)
	}
	return n
}

// HasOverride reports whether a run of st has its own settings. Earlier releases
// would ignore them.
func (st *JobState) HasOverride() bool {
	return slices.ContainsFunc(st.Active, func(a Active) bool { return a.Override != nil }) ||
		slices.ContainsFunc(st.Deferred, func(d Deferred) bool { return d.Override != nil })
}

// RecordVersion returns the record version that a scheduler must understand to take over st. Some fields, such as holds
// and the overrides of runs, must not be ignored by an older release.
func (st *JobState) RecordVersion() int {
	version := job.Version1
	if st.Links != nil {
		version = job.Version4
		if slices.ContainsFunc(st.Links.Needs, func(n job.Need) bool { return n.Job == st.Job || n.On == job.OnAnyFailure }) {
			version = job.Version5
		}
	}
	if st.HasHostsOrLocks() || st.Timers.inUse() {
		version = job.Version5
	}
	if st.Links != nil && st.Links.Timing != nil {
		version = max(version, st.Links.Timing.RecordVersion())
	}
	if !st.Adjustments.IsZero() || st.Drain != nil {
		version = max(version, job.Version8)
	}
	if st.IsHeld() {
		version = job.Version10
	}
	for i := range st.Active {
		version = max(version, st.Active[i].Override.recordVersion())
	}
	for i := range st.Deferred {
		version = max(version, st.Deferred[i].Override.recordVersion())
	}
	for i := range st.Backfills {
		if len(st.Backfills[i].Progress.Params) > 0 {
			version = max(version, job.Version3)
		}
	}
	return version
}

// recordVersion returns the record version that a release must understand to apply o, which may be nil.
func (o *Override) recordVersion() int {
	version := job.Version1
	if o != nil && o.Definition != nil {
		version = o.Definition.RecordVersion()
	}
	if o != nil && len(o.Params) > 0 {
		version = max(version, job.Version3)
	}
	if o != nil && len(o.Inputs) > 0 {
		version = max(version, job.Version4)
	}
	if o != nil && len(o.Hosts)+len(o.TimerKey) > 0 {
		version = max(version, job.Version5)
	}
	return version
}

// OverrideFits reports whether st has room for the own settings of another run or backfill.
func (st *JobState) OverrideFits(o *Override) bool {
	return st.OwnBytes()+o.Size() <= run.MaxOverrideBytes
}

// OwnBytes returns the approximate size of the overrides of all runs and the parameters of all backfills, which
// run.MaxOverrideBytes limits.
func (st *JobState) OwnBytes() (n int) {
	for i := range st.Active {
		n += st.Active[i].Override.Size()
	}
	for i := range st.Deferred {
		n += st.Deferred[i].Override.Size()
	}
	for i := range st.Backfills {
		n += sizeOf(st.Backfills[i].Progress.Params) + run.KnownBytes(st.Backfills[i].Known)
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		n += st.Links.Waiting[i].Override.Size()
	}
	return n
}

// RequestedParams returns the values of parameters that were given in the request for a, or in that for its backfill.
func (st *JobState) RequestedParams(a *Active) map[string]string {
	if b := st.FindBackfill(a.Backfill); b != nil {
		return b.Progress.Params
	}
	if a.Override != nil {
		return a.Override.Params
	}
	return nil
}

// MetNeeds returns NeedsMet. o may be nil.
func (o *Override) MetNeeds() bool { return o != nil && o.NeedsMet }

// MetBefore returns Met. o may be nil.
func (o *Override) MetBefore() []job.Need {
	if o == nil {
		return nil
	}
	return o.Met
}

// HasOtherParams returns OtherParams. o may be nil.
func (o *Override) HasOtherParams() bool { return o != nil && o.OtherParams }
