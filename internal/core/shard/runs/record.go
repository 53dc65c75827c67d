package runs

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// recordFor returns the record for the attempt of a, without its fences, and the variables that its
// request has set. If the attempt must not start, it returns the reason.
func (rs *Runs) recordFor(j *store.Job, a *jobstate.Active, now time.Time) (r run.Run, envNames []string, reason string) {
	root := j.State.Root(a)
	def := j.RulesFor(root)
	r = run.Run{
		ID: a.ID, Job: j.State.Job, Cluster: def.Cluster, Due: a.Due.UTC(), DueOffset: rs.dueOffset(j, a),
		NotBefore: a.NotBefore.UTC(), StagedAt: now.UTC(),
		Attempt: a.Attempt, Trigger: a.Trigger, Hops: a.Hops, Shard: rs.store.Config.Shard, Takeovers: a.Takeovers, Stop: a.Stop,
		OnLost: def.OnLost, OnWorkerExit: def.OnWorkerExit, Signature: def.Signature, Labels: def.Labels,
	}
	r.UsesReserve = def.MaxParallel > 0 && def.Each == "" // with each, it counts hosts
	r.DelayCostsRuns = def.Overlap == job.OverlapSkip || def.Overlap == job.OverlapReplace || def.MaxUnfinished > 0
	r.StuckAfter = j.State.StuckAfter(def.ExpectedDuration)
	r.FromCrontab = j.RunsAsUnderCron(root)
	r.Action, envNames = actionFor(j, root)
	if def.Signature == "" {
		r.Labels, r.UnsignedLabels = nil, j.Def.Labels
	}
	if root.Override != nil {
		r.Inputs, r.TimerKey = root.Override.Inputs, root.Override.TimerKey
	}
	r.SetPreviousDue(j.DueTimes())
	if len(j.Def.Needs) > 0 && a.Takeovers == 0 && !ignoresNeeds(j, root) {
		if variable := r.MissingInput(r.Inputs); variable != "" {
			return r, nil, run.Detailed(run.ReasonMissingOutput, variable)
		}
	}
	if j.Def.Lock != "" && (def.Linger || def.OnWorkerExit == job.ExitKeep) {
		return r, nil, run.Detailed(run.ReasonInvalidJob, "the replayed definition would outlive the lock that the job has now")
	}
	var err error
	if r.ParamValues, err = paramsFor(j, root); err != nil {
		return r, nil, InvalidParams(err)
	}
	return r, envNames, ""
}

// ignoresNeeds reports whether the request for a, or for its backfill, has asked for that.
func ignoresNeeds(j *store.Job, a *jobstate.Active) bool {
	if b := j.State.FindBackfill(a.Backfill); b != nil {
		return b.Progress.IgnoreNeeds
	}
	return a.Override != nil && a.Override.IgnoresNeeds
}

// dueOffset returns how far the zone of a is ahead of UTC at its due time. A replay has the zone of
// its own definition, unless that was inherited.
func (rs *Runs) dueOffset(j *store.Job, a *jobstate.Active) time.Duration {
	zone := j.Zone()
	if def := j.RulesFor(a); def != j.Def && def.Timezone != "" {
		zone = def.Timezone
	} else if offset, hadSchedule := j.DueTimes().Offset(a.Due); hadSchedule {
		return offset
	}
	return store.OffsetAt(rs.store.Compiler.Location(zone), a.Due)
}

func commandFor(j *store.Job, a *jobstate.Active) []string {
	if a.Override != nil && a.Override.Definition != nil {
		return a.Override.Definition.Command
	}
	return j.Arguments()
}

func versionFor(j *store.Job, a *jobstate.Active) string {
	if a.Override != nil && a.Override.Version != "" {
		return a.Override.Version
	}
	return j.State.Version
}

// actionFor returns what a does, and the names of the variables that come from its request. These
// replace variables and secrets of the same name.
func actionFor(j *store.Job, a *jobstate.Active) (action job.Action, names []string) {
	action = j.RulesFor(a).Action
	action.Command = commandFor(j, a)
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
