package query

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Definitions returns all jobs by name. It ignores unreadable records, which applying
// the job again repairs, and records in the wrong partition.
func (t *Topics) Definitions(ctx context.Context) (map[string]topic.Job, error) {
	jobs := map[string]topic.Job{}
	err := t.readAll(ctx, t.Names.Jobs(), nil, func(r *kgo.Record) error {
		if r.Partition != topic.Partition(string(r.Key), t.Shards) {
			return nil
		}
		delete(jobs, string(r.Key))
		if r.Value == nil {
			return nil
		}
		if j, err := topic.DecodeJob(r.Value); err == nil {
			jobs[string(r.Key)] = *j
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return jobs, nil
}

// Job implements admin.Reader.
func (t *Topics) Job(ctx context.Context, name string) (topic.Job, error) {
	var found *topic.Job
	err := t.readAll(ctx, t.Names.Jobs(), t.shardOf(name), func(r *kgo.Record) error {
		if string(r.Key) != name {
			return nil
		}
		found = nil
		if j, err := topic.DecodeJob(r.Value); r.Value != nil && err == nil {
			found = j
		}
		return nil
	})
	if err != nil {
		return topic.Job{}, fmt.Errorf("looking for job %s: %w", name, err)
	}
	if found == nil {
		return topic.Job{}, &admin.NoJobError{Job: name}
	}
	return *found, nil
}

// Jobs implements admin.Reader.
func (t *Topics) Jobs(ctx context.Context, f admin.JobFilter) ([]admin.JobStatus, error) {
	states, err := t.jobStates(ctx, f, false)
	all := make([]admin.JobStatus, len(states.Jobs))
	for i := range all {
		all[i] = states.Jobs[i].JobStatus
	}
	return all, err
}

// JobStates implements admin.Inspector.
func (t *Topics) JobStates(ctx context.Context, f admin.JobFilter) (admin.JobStates, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return admin.JobStates{}, err
	}
	defer release()
	return t.jobStates(ctx, f, true)
}

// jobStates leaves out the waits unless they are wanted, because they can take a read of the members.
func (t *Topics) jobStates(ctx context.Context, f admin.JobFilter, waits bool) (admin.JobStates, error) {
	jobs, err := t.Definitions(ctx)
	if err != nil {
		return admin.JobStates{}, err
	}
	states, err := t.States(ctx, "")
	if err != nil {
		return admin.JobStates{}, err
	}
	all := admin.JobStates{Jobs: []admin.JobState{}, Unlisted: states.Unlisted, Locks: states.Locks}
	definition := func(name string) *job.Job {
		if j, ok := jobs[name]; ok {
			return &j.Job
		}
		return nil
	}
	now, compiler := t.now(), job.NewCompiler().Among(definition)
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		j, st := jobs[name], states.Jobs[name]
		if f.Cluster != "" && j.Job.Cluster != f.Cluster {
			continue
		}
		s := admin.JobState{JobStatus: admin.NewJobStatus(compiler, j, st.Paused, st.Aside, now), Active: st.Active}
		if n := len(st.Recent); n > 0 {
			s.Last = &st.Recent[n-1]
		}
		s.ApplyHolds(compiler, st.Holds, func(upstream string) jobstate.Holds { return states.Jobs[upstream].Holds }, now)
		s.Judge(compiler, &st, now)
		s.CountUnlisted(&st)
		all.Jobs = append(all.Jobs, s)
	}
	if waits {
		err = t.addWaits(ctx, all.Jobs, states, definition)
	}
	return all, cmp.Or(err, t.addPauses(ctx, all.Jobs))
}
