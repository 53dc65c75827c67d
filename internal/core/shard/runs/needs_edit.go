package runs

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// An edit may give a job a command together with a need that makes it safe, such as a purge that needs a backup.
// So a run only takes the new command once it has met the new need. If it has not started, it waits for that need.
// If it has, it cannot wait, and keeps the old definition for its retries and its remaining hosts.

// BeforeEdit is what a job had before an edit. It has no definition if compaction has removed that.
type BeforeEdit struct {
	store.Definition
	version string
	needs   []job.Need
}

// ApplyNewNeeds handles the runs that have left Links.Waiting, if an edit has added or changed a need.
func ApplyNewNeeds(j *store.Job, before BeforeEdit) {
	isNew := func(n job.Need) bool { return !slices.Contains(before.needs, n) }
	if j.State.Links == nil || !slices.ContainsFunc(j.State.Links.Needs, isNew) {
		return
	}
	for i := range j.State.Deferred {
		if d := &j.State.Deferred[i]; !ignoresNeeds(j, d.AsActive()) {
			d.Override = withOnlyMet(d.Override, before.needs)
		}
	}
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if a.IsChild() || ignoresNeeds(j, a) {
			continue
		}
		if !a.HasStarted() && !a.IsRetry() {
			a.Override = withOnlyMet(a.Override, before.needs)
		}
		mayHaveStarted := !a.Phase.InShard() || a.IsRetry()
		if mayHaveStarted {
			keepDefinition(j, a, before)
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
func keepDefinition(j *store.Job, a *jobstate.Active, before BeforeEdit) {
	own := *cmp.Or(a.Override, &jobstate.Override{})
	if before.Def == nil || own.Definition != nil {
		return
	}
	if before.Command == j.Command && reflect.DeepEqual(before.Def.Action, j.Def.Action) {
		return
	}
	own.Definition, own.Version = store.OwnDefinition(*before.Def, before.Arguments()), before.version
	if j.State.OverrideFits(&own) {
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

// CaptureBeforeEdit returns what j has now.
func CaptureBeforeEdit(j *store.Job) BeforeEdit {
	before := BeforeEdit{Definition: j.Definition, version: j.State.Version}
	if j.State.Links != nil {
		before.needs = j.State.Links.Needs
	}
	return before
}
