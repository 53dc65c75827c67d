package jobs

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// upstreamWait limits the time for reading the states of the jobs that a job follows.
const upstreamWait = 5 * time.Second

// ReadState reads one job with its health from Kafka, or returns a *NotFoundError. It is much cheaper
// than ListStates, because it leaves out the job's runs and what they wait for.
func ReadState(ctx context.Context, t *scan.Topics, name string) (JobState, error) {
	j, st, err := jobWithState(ctx, t, name)
	if err != nil {
		return JobState{}, err
	}
	// The other job's shard may be offline, which must not keep this one from being shown or changed.
	limited, cancel := context.WithTimeout(ctx, upstreamWait)
	defer cancel()
	var unread []string
	sources := jobSources(ctx, t)
	sources.Adjustments = func(upstream string) (jobstate.Adjustments, error) {
		theirs, err := states.One(limited, t, upstream)
		if err != nil {
			unread = append(unread, upstream)
		}
		return theirs.Adjustments, nil
	}
	s := sources.Builder(t.CurrentTime(), &err).State(j, &st.JobState)
	s.UnreadUpstream, s.EndedBefore = unread, endedBefore(&st)
	s.FailuresInRow = jobstate.FailuresInRow(st.Recent)
	s.Wait = waits.OfTimers(st.Timers.WhyDueWait()) // those of runs take the states of all jobs
	return s, err
}

// endedBefore returns a time before which all of a job's due runs have ended: the earliest due time of its unfinished runs,
// or the time of the read. It is zero if the state may not list all runs, as for a job with timers.
func endedBefore(st *states.At) time.Time {
	if !st.Complete || st.Timers != nil {
		return time.Time{}
	}
	earliest := st.ReadAt
	for _, r := range health.Unfinished(&st.JobState) {
		if r.Due.Before(earliest) {
			earliest = r.Due
		}
	}
	return earliest
}

// Skippable is what a request to skip needs to know about a job.
type Skippable struct {
	Due     time.Time // zero if there is nothing to skip
	Paused  bool
	Backlog []jobstate.Unstarted
}

// NextToSkip reads which due time of a job a request to skip would be about now, and which earlier runs still wait.
func NextToSkip(ctx context.Context, t *scan.Topics, name string) (Skippable, error) {
	j, st, err := jobWithState(ctx, t, name)
	if err != nil {
		return Skippable{}, err
	}
	due := jobSources(ctx, t).Builder(t.CurrentTime(), &err).NextToSkip(j, &st.JobState)
	return Skippable{Due: due, Paused: st.Paused || j.Job.Paused, Backlog: st.Backlog(st.ReadAt)}, err
}

// jobWithState reads the definition and the state of one job. The requests of a batch share both reads.
func jobWithState(ctx context.Context, t *scan.Topics, name string) (topic.Job, states.At, error) {
	j, err := sharedJob(ctx, t, name)
	if err != nil {
		return j, states.At{}, err
	}
	st, err := states.One(ctx, t, name)
	return j, st, err
}

// jobSources returns the functions with which a Builder reads other jobs and the authors of pauses from
// Kafka. The audit log is read at most once. The caller must add Adjustments.
func jobSources(ctx context.Context, t *scan.Topics) Sources {
	pauses := sync.OnceValues(func() (pauseLog, error) { return sharedPauses(ctx, t) })
	return Sources{
		Job: func(name string) (*job.Job, error) { return OrNil(sharedJob(ctx, t, name)) },
		LastPause: func(name string) (audit.Record, error) {
			log, err := pauses()
			return log.latest[name], err
		},
	}
}

// LastPause returns the latest audit record that pauses or resumes a job, or a zero one. Unlike the
// lists of jobs, it fails if the audit log is missing or may not be read.
func LastPause(ctx context.Context, t *scan.Topics, name string) (audit.Record, error) {
	log, err := sharedPauses(ctx, t)
	return log.latest[name], cmp.Or(err, log.unreadable)
}

// pauseLog has the latest audit record about a pause or its end for each job.
type pauseLog struct {
	latest map[string]audit.Record
	// unreadable is set if the audit log is missing or may not be read. Lists of jobs work without it.
	unreadable error
}

// sharedPauses returns the result of pauses, from a read that the requests of a batch share.
func sharedPauses(ctx context.Context, t *scan.Topics) (pauseLog, error) {
	return scan.ShareRead(ctx, t.Batch, "pauses", 1, func(ctx context.Context) (pauseLog, error) {
		return pauses(ctx, t)
	})
}

// pauses reads the audit log for the latest pause or resume of each job, which says who made it and why. A
// log that is missing or may not be read is noted in the result, and is no error.
func pauses(ctx context.Context, t *scan.Topics) (pauseLog, error) {
	latest := map[string]audit.Record{}
	err := t.ReadAll(ctx, t.Names.Audit(), nil, func(r *kgo.Record) error {
		if a, ok := DecodePause(r.Value); ok && !a.At.Before(latest[a.Job].At) {
			latest[a.Job] = a
		}
		return nil
	})
	if err == nil {
		return pauseLog{latest: latest}, nil
	}
	err = fmt.Errorf("reading who paused the jobs: %w", err)
	if kafka.Denied(err) || kafka.Classify(err) == kafka.ClassTopicGone {
		return pauseLog{unreadable: err}, nil
	}
	return pauseLog{}, err
}
