package query

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// upstreamWait limits the time for reading the states of the jobs that a job follows.
const upstreamWait = 5 * time.Second

// JobStatus implements admin.Inspector.
func (t *Topics) JobStatus(ctx context.Context, name string) (admin.JobState, error) {
	j, st, err := t.jobWithState(ctx, name)
	if err != nil {
		return admin.JobState{}, err
	}
	// The other job's shard may be offline, which must not keep this one from being shown or changed.
	limited, cancel := context.WithTimeout(ctx, upstreamWait)
	defer cancel()
	var unread []string
	sources := t.jobSources(ctx)
	sources.Adjustments = func(upstream string) (jobstate.Adjustments, error) {
		theirs, err := t.State(limited, upstream)
		if err != nil {
			unread = append(unread, upstream)
		}
		return theirs.Adjustments, nil
	}
	s := sources.Builder(t.now(), &err).State(j, &st.JobState)
	s.UnreadUpstream, s.EndedBefore = unread, endedBefore(&st)
	s.FailuresInRow = jobstate.FailuresInRow(st.Recent)
	s.Wait = explain.WaitOfTimers(st.Timers.WhyDueWait()) // those of runs take the states of all jobs
	return s, err
}

// endedBefore returns admin.JobState.EndedBefore. Retries and requeues of timers may wait outside of the state.
func endedBefore(st *StateAt) time.Time {
	if !st.complete || st.Timers != nil {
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

// NextToSkip returns which due time of a job a request would skip now.
func (t *Topics) NextToSkip(ctx context.Context, name string) (Skippable, error) {
	j, st, err := t.jobWithState(ctx, name)
	if err != nil {
		return Skippable{}, err
	}
	due := t.jobSources(ctx).Builder(t.now(), &err).NextToSkip(j, &st.JobState)
	return Skippable{Due: due, Paused: st.Paused || j.Job.Paused, Backlog: st.Backlog(st.ReadAt)}, err
}

func (t *Topics) jobWithState(ctx context.Context, name string) (topic.Job, StateAt, error) {
	j, err := t.sharedJob(ctx, name)
	if err != nil {
		return j, StateAt{}, err
	}
	st, err := t.State(ctx, name)
	return j, st, err
}

// jobSources returns sources without Adjustments.
func (t *Topics) jobSources(ctx context.Context) admin.JobSources {
	pauses := sync.OnceValues(func() (pauseLog, error) { return t.sharedPauses(ctx) })
	return admin.JobSources{
		Job: func(name string) (*job.Job, error) { return admin.JobOrNil(t.sharedJob(ctx, name)) },
		LastPause: func(name string) (audit.Record, error) {
			log, err := pauses()
			return log.latest[name], err
		},
	}
}

// LastPause is like admin.JobSources.LastPause, but fails if the audit log is missing or may not be read.
func (t *Topics) LastPause(ctx context.Context, name string) (audit.Record, error) {
	log, err := t.sharedPauses(ctx)
	return log.latest[name], cmp.Or(err, log.unreadable)
}

// pauseLog has the latest audit record about a pause or its end for each job.
type pauseLog struct {
	latest map[string]audit.Record
	// unreadable is set if the audit log is missing or may not be read. Lists of jobs work without it.
	unreadable error
}

func (t *Topics) sharedPauses(ctx context.Context) (pauseLog, error) {
	return admin.ShareRead(ctx, t.Batch, "pauses", 1, t.pauses)
}

func (t *Topics) pauses(ctx context.Context) (pauseLog, error) {
	latest := map[string]audit.Record{}
	err := t.readAll(ctx, t.Names.Audit(), nil, func(r *kgo.Record) error {
		if a, ok := admin.DecodePause(r.Value); ok && !a.At.Before(latest[a.Job].At) {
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
