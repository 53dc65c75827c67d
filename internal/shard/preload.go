package shard

import (
	"maps"
	"slices"
	"time"
)

// preloaded is the last valid definition of a job, with its version. It is zero if the job has only
// records that are invalid or unreadable.
type preloaded struct {
	definition
	version string
}

// Preload takes a record of the jobs topic that an owner has handled, as a JobChanged or an
// Unreadable. It lets a standby compile the definitions while the states still change. The
// records must come in the order of the log, and before the first Step. They take effect with
// JobsPreloaded.
func (s *Shard) Preload(in Input) {
	var name string
	var p preloaded
	switch in := in.(type) {
	case Unreadable:
		name = in.Job
	case JobChanged:
		if name = in.Name; in.Job == nil {
			delete(s.preloaded, name)
			return
		}
		if d, problems := s.compile(in.Job); len(problems) == 0 {
			p = preloaded{d, in.Job.Version()}
		}
	}
	if p.def != nil || s.preloaded[name].def == nil {
		s.preloaded[name] = p
	}
}

// replayPreloaded does what the preloaded records would have done as replayed inputs.
func (s *Shard) replayPreloaded(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(s.preloaded)) {
		if p := s.preloaded[name]; p.def == nil {
			s.unreadable(Unreadable{Job: name, Replayed: true})
		} else {
			s.replayJob(name, p.definition, func() string { return p.version }, now)
		}
		s.closeOpened()
	}
	s.preloaded = nil
}
