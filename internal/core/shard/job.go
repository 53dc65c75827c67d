package shard

import (
	"maps"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

// shardJob is one job of the shard: its definition, if it has one, and its
// state. A shard may have a million jobs, of which few are busy at a time. So
// jobs share what their definitions have in common, and the state of an idle
// job is packed.
type shardJob struct {
	name string
	definition
	// st is the state, or nil while only packed holds it. While st is set,
	// packed is the state as it was when it was last closed.
	st     *jobstate.JobState
	packed packedState
	// wake is when the job has something to decide, zero if never. index is its
	// place in the heap of wakes, -1 if it is not there.
	wake  unixNano
	index int32
	// touched says that this Step changes the state, whole that it must write
	// the state, since the log alone does not tell what has changed. dirty says
	// that the state in the topic is older than the log.
	touched, whole, dirty bool
	// unreadable says that the job's definition could not be decoded: it is
	// not deleted, but nothing can be decided for it.
	unreadable bool
}

// definition is a job's definition in the form in which a shard keeps it. It is zero if the job
// has none.
type definition struct {
	// def is the definition without what sets the job apart from others like
	// it. Its command stands in command, with NUL between the arguments.
	def     *job.Job
	command string
	sched   *schedule.Schedule
	// except says which due times are not run, nil if all are.
	except *job.Exclusions
}

const separator = "\x00" // no argument can hold it

// add adds the job to which a state belongs.
func (s *Shard) add(st *jobstate.JobState) *shardJob {
	j := &shardJob{name: st.Job, st: st, index: -1}
	s.jobs[j.name] = j
	s.opened = append(s.opened, j)
	return j
}

// job returns the job of that name with its state unpacked, nil if there is
// none.
func (s *Shard) job(name string) *shardJob {
	j := s.jobs[name]
	if j != nil {
		s.open(j)
	}
	return j
}

// open unpacks the state of j until the end of the Step.
func (s *Shard) open(j *shardJob) {
	if j.st == nil {
		j.st = j.packed.unpack(j.name)
		s.opened = append(s.opened, j)
	}
}

// idle reports whether the state of j can be packed: no run or backfill is
// under way, it has no links, hosts, tickets, timers, holds, drain or rules to recheck, this Step does not change it, and it has no fields of a later
// release, which the packed form cannot hold.
func (j *shardJob) idle() bool {
	awaitsSync := j.st.Watch != nil && len(j.st.Watch.Recheck) > 0
	return !j.touched && !awaitsSync && j.st.Links == nil && j.st.Roster == nil && j.st.Lock == nil && j.st.Timers == nil && !j.st.Starved && j.st.Holds.IsZero() && j.st.Drain == nil &&
		len(j.st.Active)+len(j.st.Backfills)+len(j.st.Deferred)+len(j.st.LostCommands)+len(j.st.Unknown) == 0
}

// close packs the state of j if it rests.
func (s *Shard) close(j *shardJob) {
	if j.st == nil || !j.idle() {
		return
	}
	j.packed, j.st = pack(j.st), nil
}

// closeOpened closes the states that were only looked at, whose packed form is
// still right. A state that has changed is closed once it is written.
func (s *Shard) closeOpened() {
	for _, j := range s.opened {
		if j.st != nil && j.packed != "" && j.idle() {
			j.st = nil
		}
		s.close(j)
	}
	clear(s.opened)
	s.opened = s.opened[:0]
}

const (
	// maxRules bounds how many definitions are kept to be shared.
	maxRules = 10_000
	// maxShared bounds the record of a shared definition, in bytes. Larger ones are rarely equal.
	maxShared = 4 << 10
)

// compile checks and compiles a definition.
func (s *Shard) compile(def *job.Job) (definition, []job.Problem) {
	sched, except, problems := s.compiler.Compile(def)
	if len(problems) > 0 {
		return definition{}, problems
	}
	if sched == nil && len(def.Blackouts) > 0 {
		except = s.compiler.Blackouts(def)
	}
	return s.definitionOf(def, sched, except), nil
}

func (s *Shard) definitionOf(def *job.Job, sched *schedule.Schedule, except *job.Exclusions) definition {
	return definition{s.rulesOf(def), strings.Join(def.Command, separator), sched, except}
}

// define sets the definition of j.
func (j *shardJob) define(d definition) { j.definition, j.unreadable = d, false }

// undefine removes the definition of j.
func (j *shardJob) undefine() { j.define(definition{}) }

// rulesOf returns what enqueueing needs of a definition, without name, schedule
// and command. Jobs that agree in it share the result.
func (s *Shard) rulesOf(j *job.Job) *job.Job {
	if j.Signature != "" {
		return new(rules(j))
	}
	// The jobs of a file follow each other and mostly agree. Comparing is ten times as fast as encoding.
	if s.nextRules = rules(j); !reflect.DeepEqual(&s.nextRules, s.lastRules) {
		s.lastRules = s.intern(new(s.nextRules))
	}
	return s.lastRules
}

// intern returns the shared definition that equals kept, which may become it.
func (s *Shard) intern(kept *job.Job) *job.Job {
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

// rules returns a copy of j without the fields that set it apart from jobs like it, and those
// that only say when it is due. A job with needs keeps the latter, because it may inherit its schedule.
func rules(j *job.Job) job.Job {
	kept := *j
	kept.Name, kept.Description, kept.Source, kept.Command, kept.Labels, kept.Unknown = "", "", "", nil, nil, nil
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
