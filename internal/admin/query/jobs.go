package query

import (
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
	jobs, err := t.definitionsOf(ctx, nil, func(string) bool { return true })
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return jobs, nil
}

func (t *Topics) definitionsOf(ctx context.Context, partitions []int32, wanted func(string) bool) (map[string]topic.Job, error) {
	jobs := map[string]topic.Job{}
	return jobs, t.readAll(ctx, t.Names.Jobs(), partitions, func(r *kgo.Record) error {
		name := string(r.Key)
		if !wanted(name) || r.Partition != topic.Partition(name, t.Shards) {
			return nil
		}
		delete(jobs, name)
		if r.Value == nil {
			return nil
		}
		if j, err := topic.DecodeJob(r.Value); err == nil {
			jobs[name] = *j
		}
		return nil
	})
}

// Job implements admin.Reader.
func (t *Topics) Job(ctx context.Context, name string) (topic.Job, error) {
	jobs, err := t.definitionsOf(ctx, t.shardOf(name), func(other string) bool { return other == name })
	return jobAmong(jobs, name, err)
}

// jobAmong returns one job of a result of definitionsOf.
func jobAmong(jobs map[string]topic.Job, name string, err error) (topic.Job, error) {
	if err != nil {
		return topic.Job{}, fmt.Errorf("looking for job %s: %w", name, err)
	}
	j, found := jobs[name]
	if !found {
		return j, &admin.NoJobError{Job: name}
	}
	return j, nil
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
	sources := t.jobSources(ctx)
	sources.Job = func(name string) (*job.Job, error) { return admin.JobOrNil(jobAmong(jobs, name, nil)) }
	sources.Holds = func(name string) (jobstate.Holds, error) { return states.Jobs[name].Holds, nil }
	builder := sources.Builder(t.now(), &err)
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		j, st := jobs[name], states.Jobs[name]
		if f.Cluster != "" && j.Job.Cluster != f.Cluster {
			continue
		}
		s := builder.State(j, &st)
		s.Active = st.ActiveByDue()
		if n := len(st.Recent); n > 0 {
			s.Last = &st.Recent[n-1]
		}
		s.CountUnlisted(&st)
		all.Jobs = append(all.Jobs, s)
	}
	for name := range states.Jobs {
		if _, defined := jobs[name]; !defined {
			st := states.Jobs[name]
			deleted := admin.JobState{Active: st.ActiveByDue()}
			all.RunningDeleted += deleted.Running()
		}
	}
	if waits && err == nil {
		err = t.addWaits(ctx, all.Jobs, states, sources.Job)
	}
	return all, err
}
