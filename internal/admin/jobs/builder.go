package jobs

import (
	"cmp"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Backends only say how they read each fact. The types in this file read a fact when it is first needed, and
// build the answers. They store the first error in failed, and are not safe for concurrent use.

// Sources read what the status of a job needs besides its own definition and state.
type Sources struct {
	// Job and Adjustments are called for the jobs that it follows, even for hidden ones. Job returns nil for an unknown job.
	Job         func(name string) (*job.Job, error)
	Adjustments func(name string) (jobstate.Adjustments, error)
	// LastPause returns the latest audit record of a job that DecodePause accepts, or zero.
	LastPause func(name string) (audit.Record, error)
}

// Builder builds the statuses of jobs at one time.
type Builder struct {
	now         time.Time
	compiler    *job.Compiler
	adjustments func(name string) jobstate.Adjustments
	lastPause   func(name string) audit.Record
}

// Builder returns a builder of statuses for the time now. It reads each source at
// most once for a job, and stores the first error in failed.
func (s Sources) Builder(now time.Time, failed *error) *Builder {
	return &Builder{
		now:         now,
		compiler:    job.NewCompiler().Among(scan.ReadOncePerJob(s.Job, failed)),
		adjustments: scan.ReadOncePerJob(s.Adjustments, failed),
		lastPause:   scan.ReadOncePerJob(s.LastPause, failed),
	}
}

// Status returns whether a job is paused or held, by whom, and when it runs next. It
// only uses Paused, Pause, Aside, Adjustments, Held and Past of st.
func (b *Builder) Status(j topic.Job, st *jobstate.JobState) JobStatus {
	s := NewStatus(b.compiler, j, st.Paused, st.Aside, b.now)
	s.applyAdjustments(b.compiler, st.Adjustments, b.adjustments, b.now)
	s.NamedHolds, s.Earlier = st.Held, st.Past.All()
	if s.Paused {
		s.Pause = pauseOf(&j, s.Adjustments, st.Pause, b.lastPause)
	}
	return s
}

// State returns the job's Status together with its health, such as failing or
// late. Unlike Status, it needs the whole state st.
func (b *Builder) State(j topic.Job, st *jobstate.JobState) JobState {
	s := JobState{JobStatus: b.Status(j, st)}
	s.Judge(b.compiler, st, b.now)
	return s
}

// NextToSkip returns the due time that a request to skip would be about, or zero if there is none. It
// ignores an earlier skip, so that repeating the request names the same time.
func (b *Builder) NextToSkip(j topic.Job, st *jobstate.JobState) time.Time {
	s := JobStatus{Job: j, Paused: st.Paused, Aside: st.Aside, Adjustments: st.Adjustments}
	return cmp.Or(st.JitteredDue(b.now), s.nextWith(b.compiler, Omissions{{PausedUntil: st.Adjustments.PausedUntil}}, b.now))
}

// OrNil takes the result of looking up a job, and returns its definition. A missing job gives nil, and no error.
func OrNil(j topic.Job, err error) (*job.Job, error) {
	switch {
	case errors.As(err, new(*NotFoundError)):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &j.Job, nil
}
