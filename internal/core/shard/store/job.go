package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// Job is one job of the shard: its definition, if it has one, and its
// state. A shard may have a million jobs, of which few are busy at a time. So
// jobs share what their definitions have in common, and the state of an idle
// job is packed.
type Job struct {
	Name string
	Definition
	// State is the state, or nil while only packed holds it. While st is set,
	// packed is the state as it was when it was last closed.
	State  *jobstate.JobState
	packed packedState
	// compiler is that of the shard. It compiles the earlier schedules when they are needed.
	compiler *job.Compiler
	// Earlier is only in memory, because the runs that need it are usually skipped within seconds.
	Earlier *wallclock.EarlierSchedule
	// Wake is when the job has something to decide, zero if never. index is its
	// place in the heap of wakes, -1 if it is not there.
	Wake  UnixNano
	index int32
	// touched says that this Step changes the state, whole that it must write
	// the state, since the log alone does not tell what has changed. dirty says
	// that the state in the topic is older than the log.
	touched, whole, dirty bool
	// Unreadable says that the job's definition could not be decoded: it is
	// not deleted, but nothing can be decided for it.
	Unreadable bool
}

// Open unpacks the state of j until the end of the Step.
func (s *Store) Open(j *Job) {
	if j.State == nil {
		j.State = j.packed.unpack(j.Name)
		s.opened = append(s.opened, j)
	}
}

// idle reports whether the state of j can be packed.
func (j *Job) idle() bool { return !j.touched && !busyJobState(j.State) }

// Close packs the state of j if it rests.
func (s *Store) Close(j *Job) {
	if j.State == nil || !j.idle() {
		return
	}
	j.packed, j.State = pack(j.State), nil
}

// CloseOpened closes the states that were only looked at, whose packed form is
// still right. A state that has changed is closed once it is written.
func (s Owner) CloseOpened() {
	for _, j := range s.opened {
		if j.State != nil && j.packed != "" && j.idle() {
			j.State = nil
		}
		s.Close(j)
	}
	clear(s.opened)
	s.opened = s.opened[:0]
}

// Paused reports whether the job is paused.
func (j *Job) Paused() bool { return j.State.Paused || j.Def.Paused }

// PausedAt reports whether the job is paused, and that does not end before a due time.
func (j *Job) PausedAt(due time.Time) bool { return j.Def.Paused || j.State.PausedThrough(due) }

// PausedUntil returns when the job resumes by itself, or zero.
func (j *Job) PausedUntil() time.Time {
	if j.Def.Paused {
		return time.Time{}
	}
	return j.State.Adjustments.PausedUntil
}

const (
	// ClearAfter is how long after its last decided due time a deleted job keeps its results. A job that is
	// created again later starts without them.
	ClearAfter = 5 * time.Minute
	// forgetAfter is how long it keeps its progress. Without that, a job of the same name would run
	// the same due times again if a clock were behind or set back.
	forgetAfter = 24 * time.Hour
)

// Forgettable reports whether j is deleted and has no unfinished run and no dependant.
func (j *Job) Forgettable() bool {
	return j.Def == nil && !j.Unreadable && len(j.State.Active) == 0 && j.State.Links == nil && j.State.Lock == nil && j.State.Timers == nil && j.State.Drain == nil
}

// ClearAt returns when a deleted job loses its results.
func (j *Job) ClearAt() time.Time {
	return instant.Latest(j.State.Through, j.State.Clock.Reached).Add(ClearAfter)
}

// ForgetAt returns when the state of a forgettable job is next cleared or deleted.
func (s Owner) ForgetAt(j *Job) time.Time {
	if !j.onlyProgress() {
		return j.ClearAt()
	}
	// A day that has passed in a jump of the clock may come again.
	return instant.Latest(j.ClearAt().Add(forgetAfter), s.Outage.SteadySince.Add(jobstate.ClockSettles))
}

// onlyProgress reports whether the state of j is what Clear leaves.
func (j *Job) onlyProgress() bool {
	st := j.State
	return st.Version == "" && j.Forgettable() && j.hasProgress() && len(st.Recent)+len(st.Seen)+len(st.Requests)+len(st.LostCommands) == 0 && st.Rescheduled.IsZero()
}

// hasProgress reports whether due times of j are decided. The state of a lock or a drained worker only uses Through for its age.
func (j *Job) hasProgress() bool {
	_, isLock := run.LockOf(j.Name)
	_, isWorker := run.WorkerOf(j.Name)
	return !j.State.Through.IsZero() && !isLock && !isWorker
}

// Clear leaves only the progress of a forgettable job in its state. It reports false if there is nothing else, or no progress.
func (s Owner) Clear(j *Job) (cleared bool) {
	st := j.State
	if j.onlyProgress() || !j.hasProgress() {
		return false
	}
	// Without the results, a new job of that name must not move Through back over them.
	j.State = &jobstate.JobState{Job: j.Name, Through: st.Through, Floor: st.Through, Clock: st.Clock, Fence: st.Fence}
	s.Write(j)
	return true
}
