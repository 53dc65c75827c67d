package shard

import (
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// rulesFor returns the definition for a, without the command. It is that of the
// run or that of its job.
func (j *shardJob) rulesFor(a *jobstate.Active) *job.Job {
	if a = j.st.Root(a); a.Override != nil && a.Override.Definition != nil {
		return a.Override.Definition
	}
	return j.def
}

// ownDefinition returns the definition that a run keeps in place of that of its job. rules is a result of the
// function of that name. The job's present needs, calendars, hosts and lock apply to the run.
func ownDefinition(rules job.Job, command []string) *job.Job {
	own := &rules
	own.Command, own.Needs, own.OnlyOn, own.ExceptOn, own.Blackouts = command, nil, nil, nil, nil
	own.DependsOnPast, own.Timezone, own.Each, own.Hosts, own.Lock = false, "", "", nil, ""
	if own.Signature == "" {
		own.Labels = nil // those that the job has now decide about secrets
	}
	return own
}

func (j *shardJob) commandFor(a *jobstate.Active) []string {
	if a.Override != nil && a.Override.Definition != nil {
		return a.Override.Definition.Command
	}
	return j.arguments()
}

// arguments returns the command of d.
func (d definition) arguments() []string {
	if d.command == "" {
		return nil
	}
	return strings.Split(d.command, separator)
}

func (j *shardJob) versionFor(a *jobstate.Active) string {
	if a.Override != nil && a.Override.Version != "" {
		return a.Override.Version
	}
	return j.st.Version
}

// actionFor returns what a does, and the names of the variables that come from its request. These
// replace variables and secrets of the same name.
func (j *shardJob) actionFor(a *jobstate.Active) (action job.Action, names []string) {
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
