package query

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Definitions returns all jobs by name. It ignores unreadable records, which applying
// the job again repairs, and records in the wrong partition.
func (t *Topics) Definitions(ctx context.Context) (map[string]topic.Job, error) {
	jobs, err := t.definitionsOf(ctx, nil, anyJob)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return jobs, nil
}

// DefinitionsOf is like Definitions for some jobs. It only reads their shards.
func (t *Topics) DefinitionsOf(ctx context.Context, names []string) (map[string]topic.Job, error) {
	if len(names) == 0 {
		return map[string]topic.Job{}, nil
	}
	jobs, err := t.definitionsOf(ctx, t.shardsOfJobs(slices.Values(names)), admin.JobFilter{Names: names}.Matcher())
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return jobs, nil
}

func (t *Topics) definitionsOf(ctx context.Context, partitions []int32, wanted func(string) bool) (map[string]topic.Job, error) {
	stored, err := t.latestDefinitions(ctx, partitions, wanted)
	return stored.takeAll(), err
}

// storedDefinitions has the last record of some jobs. A decoded definition takes five times the memory.
type storedDefinitions struct {
	t       *Topics
	records map[string][]byte
	fields  job.FieldTable
}

func (t *Topics) latestDefinitions(ctx context.Context, partitions []int32, wanted func(string) bool) (*storedDefinitions, error) {
	return t.latestDefinitionsIf(ctx, partitions, func(name string, _ []byte) bool { return wanted(name) })
}

// latestDefinitionsIf keeps the jobs whose last record is wanted.
func (t *Topics) latestDefinitionsIf(ctx context.Context, partitions []int32, wanted func(name string, value []byte) bool) (*storedDefinitions, error) {
	s := &storedDefinitions{t: t, records: map[string][]byte{}}
	return s, t.readAll(ctx, t.Names.Jobs(), partitions, func(r *kgo.Record) error {
		name := string(r.Key)
		switch {
		case r.Partition != topic.Partition(name, t.Shards):
		case r.Value == nil || !wanted(name, r.Value):
			delete(s.records, name)
		default:
			s.records[name] = append(s.records[name][:0], r.Value...) // the value would keep its whole batch in memory
		}
		return nil
	})
}

// takeAll decodes the readable records.
func (s *storedDefinitions) takeAll() map[string]topic.Job {
	jobs := make(map[string]topic.Job, len(s.records))
	for name := range s.records {
		if j := s.take(name); j != nil {
			jobs[name] = *j
		}
	}
	return jobs
}

// take decodes the record of a job and removes it. It returns nil if that is missing or unreadable.
func (s *storedDefinitions) take(name string) *topic.Job {
	value, found := s.records[name]
	if !found {
		return nil
	}
	delete(s.records, name)
	s.t.countDecoded()
	j, _ := topic.DecodeJobWith(&s.fields, value)
	return j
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
	all, _, err := listJobs(ctx, t, f, func(j *scannedJob) admin.JobStatus { return j.JobStatus })
	return all, err
}

// JobStates implements admin.Inspector.
func (t *Topics) JobStates(ctx context.Context, f admin.JobFilter) (admin.JobStates, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return admin.JobStates{}, err
	}
	defer release()
	work := map[string]unfinishedWork{}
	jobs, scan, err := listJobs(ctx, t, f, func(j *scannedJob) admin.JobState {
		if !j.work.isEmpty() {
			work[j.Job.Job.Name] = j.work
		}
		return j.JobState
	})
	if err != nil {
		return admin.JobStates{}, err
	}
	return admin.JobStates{Jobs: jobs, Unlisted: scan.unlisted}, scan.addWaits(ctx, jobs, work)
}

// listJobs returns a row for each job of a filter, by name.
func listJobs[T any](ctx context.Context, t *Topics, f admin.JobFilter, rowOf func(*scannedJob) T) ([]T, *jobScan, error) {
	hinted := len(f.Among.Names)+len(f.Among.Labels) > 0 || f.Mention != ""
	if hinted && len(f.Names) == 0 {
		names, err := t.candidates(ctx, &f)
		if err != nil || len(names) == 0 {
			return []T{}, t.newJobScan(ctx, nil), err
		}
		f.Names = names
	}
	if f.WithLinked && len(f.Names) > 0 {
		linked, err := t.linkedDefinitions(ctx, f.Names)
		if err != nil {
			return nil, nil, err
		}
		f.Names = slices.AppendSeq(slices.Clone(f.Names), maps.Keys(linked))
	}
	scan := t.newJobScan(ctx, f.Names)
	stored, err := scan.definitions(ctx, scan.partitions)
	if err != nil {
		return nil, nil, err
	}
	// Each row is written to its place at once, because growing and sorting a list of them would take twice the memory.
	names := slices.Sorted(maps.Keys(stored.records))
	rows, filled := make([]T, len(names)), make([]bool, len(names))
	scan.visit = func(j *scannedJob) {
		i, found := slices.BinarySearch(names, j.Job.Job.Name)
		inCluster := f.Cluster == "" || j.Job.Job.Cluster == f.Cluster
		if found && inCluster {
			rows[i], filled[i] = rowOf(j), true
		}
	}
	if err := scan.add(ctx, scan.partitions, stored); err != nil {
		return nil, nil, err
	}
	if err := scan.finish(ctx); err != nil {
		return nil, nil, err
	}
	kept := rows[:0]
	for i := range rows {
		if filled[i] {
			kept = append(kept, rows[i])
		}
	}
	return kept, scan, nil
}

// candidates returns the names of the jobs that may match Among and Mention of a filter. It decodes nothing.
func (t *Topics) candidates(ctx context.Context, f *admin.JobFilter) ([]string, error) {
	texts := []string{f.Mention}
	for name, value := range f.Among.Labels {
		texts = append(texts, name, value)
	}
	stored, err := t.latestDefinitionsIf(ctx, nil, func(name string, value []byte) bool {
		lacks := func(text string) bool { return !topic.MayContain(value, text) }
		return f.Among.MatchesName(name) && !slices.ContainsFunc(texts, lacks)
	})
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return slices.Collect(maps.Keys(stored.records)), nil
}

// Clusters returns the clusters that have jobs, in order.
func (t *Topics) Clusters(ctx context.Context) ([]string, error) {
	stored, err := t.latestDefinitions(ctx, nil, anyJob)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	clusters := map[string]bool{}
	for _, value := range stored.records {
		_, _ = ClusterOf(value, clusters) // as in Definitions, an unreadable record is ignored
	}
	return slices.Sorted(maps.Keys(clusters)), nil
}

// ClusterOf returns the cluster of a record of the jobs topic, and adds it to known. Only for a new cluster
// does it check the whole record, which takes several times as long.
func ClusterOf(value []byte, known map[string]bool) (string, error) {
	var record struct {
		Job struct {
			Cluster string `json:"cluster"`
		} `json:"job"`
	}
	err := json.Unmarshal(value, &record)
	if err == nil && known[record.Job.Cluster] {
		return record.Job.Cluster, nil
	}
	j, err := topic.DecodeJob(value)
	if err != nil {
		return "", err
	}
	known[j.Job.Cluster] = true
	return j.Job.Cluster, nil
}
