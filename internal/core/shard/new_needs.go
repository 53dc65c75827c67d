package shard

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// An edit may give a job a command together with a need that makes it safe, such as a purge that needs a backup.
// So a run only takes the new command once it has met the new need. If it has not started, it waits for that need.
// If it has, it cannot wait, and keeps the old definition for its retries and its remaining hosts.

// beforeEdit is what a job had before an edit. It has no definition if compaction has removed that.
type beforeEdit struct {
	definition
	version string
	needs   []job.Need
}

func (j *shardJob) beforeEdit() beforeEdit {
	before := beforeEdit{definition: j.definition, version: j.st.Version}
	if j.st.Links != nil {
		before.needs = j.st.Links.Needs
	}
	return before
}

// applyNewNeeds handles the runs that have left Links.Waiting, if an edit has added or changed a need.
func (j *shardJob) applyNewNeeds(before beforeEdit) {
	isNew := func(n job.Need) bool { return !slices.Contains(before.needs, n) }
	if j.st.Links == nil || !slices.ContainsFunc(j.st.Links.Needs, isNew) {
		return
	}
	for i := range j.st.Deferred {
		if d := &j.st.Deferred[i]; !j.ignoresNeeds(d.AsActive()) {
			d.Override = withOnlyMet(d.Override, before.needs)
		}
	}
	for i := range j.st.Active {
		a := &j.st.Active[i]
		if a.IsChild() || j.ignoresNeeds(a) {
			continue
		}
		if !a.HasStarted() && !a.IsRetry() {
			a.Override = withOnlyMet(a.Override, before.needs)
		}
		mayHaveStarted := !a.Phase.InShard() || a.IsRetry()
		if mayHaveStarted {
			j.keepDefinition(a, before)
		}
	}
}

// withOnlyMet returns o, which may be nil, for a run that has met these needs if it has met any.
func withOnlyMet(o *jobstate.Override, met []job.Need) *jobstate.Override {
	if !o.MetNeeds() {
		return o
	}
	own := *o
	own.NeedsMet, own.Met = false, met
	return &own
}

// keepDefinition lets a keep the definition from before an edit, if that has changed what the job does.
func (j *shardJob) keepDefinition(a *jobstate.Active, before beforeEdit) {
	own := *cmp.Or(a.Override, &jobstate.Override{})
	if before.def == nil || own.Definition != nil {
		return
	}
	if before.command == j.command && reflect.DeepEqual(before.def.Action, j.def.Action) {
		return
	}
	own.Definition, own.Version = ownDefinition(*before.def, before.arguments()), before.version
	if j.st.OverrideFits(&own) {
		a.Override = &own
	}
}

// withoutKeptDefinition returns the Override of a for when it has come back without a start.
func withoutKeptDefinition(a *jobstate.Active) *jobstate.Override {
	if a.Override == nil || a.Trigger == run.TriggerReplay {
		return a.Override
	}
	own := *a.Override
	own.Definition, own.Version = nil, ""
	return &own
}
