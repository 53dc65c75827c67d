package shard

import (
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Override contains the settings that a run has instead of those of its job, because
// of its request or its needs. It is immutable.
type Override struct {
	// Env replaces and adds variables of the definition.
	Env map[string]string `json:"env,omitempty"`
	// Params are the values of the definition's parameters.
	Params map[string]string `json:"params,omitempty"`
	// Definition is the definition of a replay, without the fields that only
	// determine when the job runs. Version is the version of the complete
	// definition.
	Definition *job.Job `json:"definition,omitempty"`
	Version    string   `json:"version,omitempty"`
	// NeedsMet says that the run does not wait for the needs of its job any more. Inputs are the
	// outputs that it has got from them.
	NeedsMet bool              `json:"needs_met,omitzero"`
	Inputs   map[string]string `json:"inputs,omitempty"`
	// TimerKey is the key of the timer that has made the run, or its original.
	TimerKey string `json:"timer_key,omitempty"`
	// Hosts are those of the request, sorted.
	Hosts []string `json:"hosts,omitempty"`
}

// size returns the approximate size of o in the state of a job, in bytes.
func (o *Override) size() int {
	if o == nil {
		return 0
	}
	const rest, restOfTimer = 512, 64
	n := rest
	if o.TimerKey != "" && o.Definition == nil { // JSON may double the length of its texts
		n = restOfTimer + 2*len(o.TimerKey) + sizeOf(o.Params)
	}
	n += sizeOf(o.Env) + sizeOf(o.Params) + sizeOf(o.Inputs)
	for _, host := range o.Hosts {
		n += len(host)
	}
	if d := o.Definition; d != nil {
		n += job.Bytes(&d.Action) + sizeOf(d.Labels)
	}
	return n
}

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

// RecordVersion returns the version of jobs and runs that a release must read to carry out what
// the runs and backfills of st have of their own.
func (st *JobState) RecordVersion() int {
	if st.hasHostsOrLocks() || st.Timers.inUse() {
		return job.Version5
	}
	version := job.Version1
	if st.Links != nil {
		version = job.Version4
		if slices.ContainsFunc(st.Links.Needs, func(n job.Need) bool { return n.Job == st.Job || n.On == job.OnAnyFailure }) {
			version = job.Version5
		}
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
		version = job.Version5
	}
	return version
}

// overrideFits reports whether st has room for the own settings of another run or backfill.
func (st *JobState) overrideFits(o *Override) bool {
	return st.ownBytes()+o.size() <= run.MaxOverrideBytes
}

// ownBytes returns what the own settings of all runs and backfills take.
func (st *JobState) ownBytes() (n int) {
	for i := range st.Active {
		n += st.Active[i].Override.size()
	}
	for i := range st.Deferred {
		n += st.Deferred[i].Override.size()
	}
	for i := range st.Backfills {
		n += sizeOf(st.Backfills[i].Progress.Params) + run.KnownBytes(st.Backfills[i].Known)
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		n += st.Links.Waiting[i].Override.size()
	}
	return n
}

// rulesFor returns the definition for a, without the command. It is that of the
// run or that of its job.
func (j *shardJob) rulesFor(a *Active) *job.Job {
	if a = j.st.origin(a); a.Override != nil && a.Override.Definition != nil {
		return a.Override.Definition
	}
	return j.def
}

func (j *shardJob) commandFor(a *Active) []string {
	if a.Override != nil && a.Override.Definition != nil {
		return a.Override.Definition.Command
	}
	if j.command == "" {
		return nil
	}
	return strings.Split(j.command, separator)
}

func (j *shardJob) versionFor(a *Active) string {
	if a.Override != nil && a.Override.Version != "" {
		return a.Override.Version
	}
	return j.st.Version
}

// actionFor returns what a does, and the names of the variables that come from its request. These
// replace variables and secrets of the same name.
func (j *shardJob) actionFor(a *Active) (action job.Action, names []string) {
	action = j.rulesFor(a).Action
	action.Command = j.commandFor(a)
	if a.Override == nil || len(a.Override.Env) == 0 {
		return action, nil
	}
	env := make(map[string]string, len(action.Env)+len(a.Override.Env))
	maps.Copy(env, action.Env)
	maps.Copy(env, a.Override.Env)
	action.Env, action.Secrets = env, maps.Clone(action.Secrets)
	maps.DeleteFunc(action.Secrets, func(name, _ string) bool { _, set := a.Override.Env[name]; return set })
	return action, slices.Sorted(maps.Keys(a.Override.Env))
}
