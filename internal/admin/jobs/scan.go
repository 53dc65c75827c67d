package jobs

import (
	"context"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// scannedJob is a job without its Wait, which depends on other jobs.
type scannedJob struct {
	state JobState
	work  unfinishedWork
}

// unfinishedWork is what the Wait of a job is about.
type unfinishedWork struct {
	runs   []ledger.Run
	timers run.Reason
}

// isEmpty reports whether the job has no unfinished run and no due timer that waits, so that there is no wait to explain.
func (w *unfinishedWork) isEmpty() bool { return len(w.runs) == 0 && w.timers == "" }

// jobScan joins definitions with their states, and passes the jobs on one at a time, in no order. It only
// keeps what other jobs depend on.
type jobScan struct {
	t *scan.Topics
	// partitions is nil if all jobs are wanted.
	partitions []int32
	wanted     func(string) bool
	// visit must copy what it keeps, because each job is passed in current.
	visit   func(*scannedJob)
	current scannedJob

	builder *Builder
	failed  error
	// followers have the due times of other jobs, so they wait for finish.
	followers []follower
	// known has the jobs that have needs or started runs, and after finish those that are followed. A missing job is nil.
	known       map[string]*job.Job
	adjustments map[string]jobstate.Adjustments

	started                  []ledger.Run
	locks                    []states.Lock
	unlisted, runningDeleted int
}

// follower is a job that has the due times of another, with its state.
type follower struct {
	job   *topic.Job
	state *jobstate.JobState
}

// newJobScan returns a scan of the named jobs, or of all if there are no names. It reads nothing
// yet: the caller sets visit, and calls definitions, add and finish.
func newJobScan(ctx context.Context, t *scan.Topics, names []string) *jobScan {
	s := &jobScan{t: t, wanted: states.AnyJob, known: map[string]*job.Job{}, adjustments: map[string]jobstate.Adjustments{}}
	if len(names) > 0 {
		s.partitions, s.wanted = t.ShardsOfJobs(slices.Values(names)), Filter{Names: names}.Matcher()
	}
	sources := jobSources(ctx, t)
	sources.Job = func(name string) (*job.Job, error) { return s.known[name], nil }
	sources.Adjustments = func(name string) (jobstate.Adjustments, error) { return s.adjustments[name], nil }
	s.builder = sources.Builder(t.CurrentTime(), &s.failed)
	return s
}

// definitions reads the records of the scan's jobs in some partitions, or in all if
// that is nil. They stay encoded until add needs each.
func (s *jobScan) definitions(ctx context.Context, partitions []int32) (*storedDefinitions, error) {
	stored, err := latestDefinitions(ctx, s.t, partitions, s.wanted)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return stored, nil
}

// add reads the states in some partitions, joins each with its definition from stored, and passes the
// job to visit. A job that no scheduler has seen yet gets an empty state.
func (s *jobScan) add(ctx context.Context, partitions []int32, stored *storedDefinitions) error {
	current, err := states.Each(ctx, s.t, partitions, s.wanted, func(st *jobstate.JobState) { s.take(stored.take(st.Job), st) })
	if err != nil {
		return err
	}
	for name := range stored.records {
		s.take(stored.take(name), &jobstate.JobState{Job: name})
	}
	s.unlisted += current.Unlisted
	s.locks = append(s.locks, current.Locks...)
	return s.failed
}

// take passes one job to visit, and keeps what other jobs depend on, such as its running runs. A job that follows
// another waits for finish. j is nil if the job was deleted, and only its state is left.
func (s *jobScan) take(j *topic.Job, st *jobstate.JobState) {
	started := startedRuns(st)
	s.started = append(s.started, started...)
	if !st.Adjustments.IsZero() {
		s.adjustments[st.Job] = st.Adjustments
	}
	if j == nil {
		s.runningDeleted += (&JobState{Active: st.ActiveByDue()}).Running()
		if len(started) > 0 {
			s.known[st.Job] = nil
		}
		return
	}
	if len(started)+len(j.Job.Needs) > 0 {
		s.known[st.Job] = &j.Job
	}
	if j.Job.Follows() != "" {
		s.followers = append(s.followers, follower{j, st})
		return
	}
	s.emit(j, st)
}

// startedRuns returns the runs in a job's state that have started and not ended.
func startedRuns(st *jobstate.JobState) []ledger.Run {
	return slices.DeleteFunc(health.Unfinished(st), func(r ledger.Run) bool { return r.State != run.StateStarted })
}

// emit builds the JobState of a job from its definition and its state, and passes it to visit.
// All jobs share one variable, so that a scan of many allocates little.
func (s *jobScan) emit(j *topic.Job, st *jobstate.JobState) {
	one := &s.current
	*one = scannedJob{state: s.builder.State(*j, st), work: unfinishedWork{health.Unfinished(st), st.Timers.WhyDueWait()}}
	one.state.Active = st.ActiveByDue()
	one.state.Last = st.LastResult() // a copy, so that the others are freed
	one.state.CountUnlisted(st)
	s.visit(one)
}

// finish passes on the jobs that follow the due times of others, and must be called after the last add. It first
// reads those other jobs, with their pauses and skips, where the scan has not covered them.
func (s *jobScan) finish(ctx context.Context) error {
	var followed []string
	for _, f := range s.followers {
		followed = append(followed, f.job.Job.Follows())
	}
	var outside []string // the scan has not read their states
	for seen := map[string]bool{}; len(followed) > 0; {
		if err := s.readMissing(ctx, followed); err != nil {
			return err
		}
		var above []string
		for _, name := range followed {
			j := s.known[name]
			if j == nil || seen[name] {
				continue
			}
			seen[name] = true
			if !s.wanted(name) {
				outside = append(outside, name)
			}
			if j.Follows() != "" {
				above = append(above, j.Follows())
			}
		}
		followed = above
	}
	if len(outside) > 0 {
		stored, err := states.ReadNamed(ctx, s.t, slices.Values(outside))
		if err != nil {
			return err
		}
		for name := range stored.Jobs {
			s.adjustments[name] = stored.Jobs[name].Adjustments
		}
	}
	for _, f := range s.followers {
		s.emit(f.job, f.state)
	}
	return s.failed
}

// readMissing reads the definitions of those named jobs that s.known lacks, and adds them. A job
// that does not exist is added as nil, so that it is not looked for again.
func (s *jobScan) readMissing(ctx context.Context, names []string) error {
	missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, known := s.known[name]
		return known
	})
	found, err := DefinitionsOf(ctx, s.t, missing)
	for _, name := range missing {
		s.known[name], _ = OrNil(jobAmong(found, name, nil))
	}
	return err
}
