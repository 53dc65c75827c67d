package store

import (
	"encoding/json/v2"
	"maps"
	"reflect"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

// Definition is a job's definition in the form in which a shard keeps it. It is zero if the job
// has none.
type Definition struct {
	// Def is the definition without what sets the job apart from others like
	// it. Its command stands in command, with NUL between the arguments.
	Def      *job.Job
	Command  string
	Schedule *schedule.Schedule
	// Exclusions says which due times are not run, nil if all are.
	Exclusions *job.Exclusions
	// Description is for notices. It is nil unless the job has both, and a pointer to keep the others small.
	Description *string
}

const separator = "\x00" // no argument can hold it

// anyCrontab is the Source in the rules of a job that runs as under cron, so that the jobs of all crontabs can share them.
const anyCrontab = ".crontab"

const (
	// maxRules bounds how many definitions are kept to be shared.
	maxRules = 10_000
	// maxShared bounds the record of a shared definition, in bytes. Larger ones are rarely equal.
	maxShared = 4 << 10
)

// Compile checks and compiles a definition.
func (s Owner) Compile(def *job.Job) (Definition, []job.Problem) {
	sched, except, problems := s.Compiler.Compile(def)
	if len(problems) > 0 {
		return Definition{}, problems
	}
	if sched == nil && len(def.Blackouts) > 0 {
		except = s.Compiler.Blackouts(def)
	}
	return s.DefinitionOf(def, sched, except), nil
}

// DefinitionOf returns the form in which a shard keeps a compiled definition.
func (s Owner) DefinitionOf(def *job.Job, sched *schedule.Schedule, except *job.Exclusions) Definition {
	d := Definition{Def: s.rulesOf(def), Command: strings.Join(def.Command, separator), Schedule: sched, Exclusions: except}
	if def.Description != "" && len(def.Notify) > 0 {
		d.Description = new(run.NoticeDescription(def.Description))
	}
	return d
}

// Define sets the definition of j.
func (j *Job) Define(d Definition) { j.Definition, j.Unreadable = d, false }

// rulesOf returns what enqueueing needs of a definition, without name, schedule
// and command. Jobs that agree in it share the result.
func (s *Store) rulesOf(j *job.Job) *job.Job {
	if j.Signature != "" {
		return new(Rules(j))
	}
	// The jobs of a file follow each other and mostly agree. Comparing is ten times as fast as encoding.
	if s.nextRules = Rules(j); !reflect.DeepEqual(&s.nextRules, s.lastRules) {
		s.lastRules = s.intern(new(s.nextRules))
	}
	return s.lastRules
}

// intern returns the shared definition that equals kept, which may become it.
func (s *Store) intern(kept *job.Job) *job.Job {
	key, err := json.Marshal(kept, job.Canonical())
	if err != nil || len(key) > maxShared {
		return kept
	}
	if known := s.rules[string(key)]; known != nil {
		return known
	}
	if len(s.rules) >= maxRules {
		clear(s.rules)
	}
	s.rules[string(key)] = kept
	return kept
}

// RulesFor returns the definition for a, without the command. It is that of the
// run or that of its job. It is nil if neither has one, which Defines rules out.
func (j *Job) RulesFor(a *jobstate.Active) *job.Job {
	if a = j.State.Root(a); a.Override != nil && a.Override.Definition != nil {
		return a.Override.Definition
	}
	if a.Orphaned {
		return nil
	}
	return j.Def
}

// RunsAsUnderCron reports whether the rules of a are those of a crontab's job. It is false once the job has a lock,
// which the processes of a replayed run would outlive. The job must define a.
func (j *Job) RunsAsUnderCron(a *jobstate.Active) bool {
	return j.RulesFor(a).Source == anyCrontab && j.Def.Lock == ""
}

// Outlives reports whether the command of a is to continue when its worker's process ends.
func (j *Job) Outlives(a *jobstate.Active) bool {
	if !j.Defines(a) {
		return false
	}
	return j.RulesFor(a).OnWorkerExit == job.ExitKeep || j.RunsAsUnderCron(a)
}

// Defines reports whether the job of a still exists. A new job of the same name is another one.
func (j *Job) Defines(a *jobstate.Active) bool { return j.Def != nil && !a.Orphaned }

// OwnDefinition returns the definition that a run keeps in place of that of its job. rules is a result of the
// function of that name. The job's present needs, calendars, hosts and lock apply to the run.
func OwnDefinition(rules job.Job, command []string) *job.Job {
	own := &rules
	own.Command, own.Needs, own.OnlyOn, own.ExceptOn, own.Blackouts = command, nil, nil, nil, nil
	own.DependsOnPast, own.Timezone, own.Each, own.Hosts, own.Lock = false, "", "", nil, ""
	if own.Signature == "" {
		own.Labels = nil // those that the job has now decide about secrets
	}
	return own
}

// Arguments returns the command of d.
func (d Definition) Arguments() []string {
	if d.Command == "" {
		return nil
	}
	return strings.Split(d.Command, separator)
}

// Rules returns a copy of j without the fields that set it apart from jobs like it, and those
// that only say when it is due. A job with needs keeps the latter, because it may inherit its schedule.
func Rules(j *job.Job) job.Job {
	kept := *j
	kept.Name, kept.Description, kept.Source, kept.Command, kept.Labels, kept.Unknown = "", "", "", nil, nil, nil
	if j.RunsAsUnderCron() {
		kept.Source = anyCrontab
	}
	if len(j.Needs) == 0 {
		kept.Schedule, kept.Seconds, kept.Timezone, kept.OnlyOn, kept.ExceptOn, kept.Blackouts = "", false, "", nil, nil, nil
	}
	if j.Schedule == "" { // no compiled schedule holds its zone
		kept.Timezone = j.Timezone
	}
	if j.Signature != "" || len(j.SecretNames()) > 0 { // a worker's policy may ask for their labels
		kept.Signature, kept.Labels = signature.ForRuns(j), maps.Clone(j.Labels)
	}
	return kept
}
