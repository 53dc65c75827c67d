package jobs

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Definitions reads the definitions of all jobs from Kafka, by name. It ignores records in the wrong
// partition, and unreadable ones, which applying the job again repairs.
func Definitions(ctx context.Context, t *scan.Topics) (map[string]topic.Job, error) {
	jobs, err := definitionsOf(ctx, t, nil, states.AnyJob)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return jobs, nil
}

// DefinitionsOf reads the definitions of the named jobs, by name, and leaves out
// those that do not exist. It only reads their shards.
func DefinitionsOf(ctx context.Context, t *scan.Topics, names []string) (map[string]topic.Job, error) {
	if len(names) == 0 {
		return map[string]topic.Job{}, nil
	}
	jobs, err := definitionsOf(ctx, t, t.ShardsOfJobs(slices.Values(names)), Filter{Names: names}.Matcher())
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return jobs, nil
}

// definitionsOf reads some partitions of the jobs topic, or all if that is nil, and
// returns the decoded definitions of the jobs whose names are wanted.
func definitionsOf(ctx context.Context, t *scan.Topics, partitions []int32, wanted func(string) bool) (map[string]topic.Job, error) {
	stored, err := latestDefinitions(ctx, t, partitions, wanted)
	return stored.takeAll(), err
}

// storedDefinitions has the last record of some jobs. A decoded definition takes five times the memory.
type storedDefinitions struct {
	t       *scan.Topics
	records map[string][]byte
	fields  job.FieldTable
}

// latestDefinitions reads the last record of each wanted job in some partitions, or in all if that
// is nil. It does not decode them, which would take five times the memory.
func latestDefinitions(ctx context.Context, t *scan.Topics, partitions []int32, wanted func(string) bool) (*storedDefinitions, error) {
	return latestDefinitionsIf(ctx, t, partitions, func(name string, _ []byte) bool { return wanted(name) })
}

// latestDefinitionsIf is like latestDefinitions, but wanted also sees the encoded record. So a caller can
// rule out most jobs by a text that their records lack, without decoding them.
func latestDefinitionsIf(ctx context.Context, t *scan.Topics, partitions []int32, wanted func(name string, value []byte) bool) (*storedDefinitions, error) {
	s := &storedDefinitions{t: t, records: map[string][]byte{}}
	return s, t.ReadAll(ctx, t.Names.Jobs(), partitions, func(r *kgo.Record) error {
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

// takeAll decodes all records, and returns the readable ones by name. It leaves s empty.
func (s *storedDefinitions) takeAll() map[string]topic.Job {
	jobs := make(map[string]topic.Job, len(s.records))
	for name := range s.records {
		if j := s.take(name); j != nil {
			jobs[name] = *j
		}
	}
	return jobs
}

// take decodes the record of a job, and removes it to free its memory. It
// returns nil if the record is missing or unreadable.
func (s *storedDefinitions) take(name string) *topic.Job {
	value, found := s.records[name]
	if !found {
		return nil
	}
	delete(s.records, name)
	s.t.CountDecoded()
	j, _ := topic.DecodeJobWith(&s.fields, value)
	return j
}

// Definition reads the current definition of a job from its shard in Kafka, or returns a *NotFoundError.
func Definition(ctx context.Context, t *scan.Topics, name string) (topic.Job, error) {
	jobs, err := definitionsOf(ctx, t, t.ShardOf(name), func(other string) bool { return other == name })
	return jobAmong(jobs, name, err)
}

// jobAmong picks the named job from definitions that were just read, or returns a *NotFoundError.
// err is the error of that read, which it returns with the job's name.
func jobAmong(jobs map[string]topic.Job, name string, err error) (topic.Job, error) {
	if err != nil {
		return topic.Job{}, fmt.Errorf("looking for job %s: %w", name, err)
	}
	j, found := jobs[name]
	if !found {
		return j, &NotFoundError{Job: name}
	}
	return j, nil
}

// Clusters returns the sorted names of the clusters that have jobs, according to the definitions in Kafka.
func Clusters(ctx context.Context, t *scan.Topics) ([]string, error) {
	stored, err := latestDefinitions(ctx, t, nil, states.AnyJob)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	clusters := map[string]bool{}
	for _, value := range stored.records {
		_, _ = ClusterOf(value, clusters) // as in Definitions, an unreadable record is ignored
	}
	return slices.Sorted(maps.Keys(clusters)), nil
}

// ClusterOf returns the cluster of an encoded job, and adds it to known. Only for a cluster that is not yet
// known does it decode and check the whole record, which takes several times as long.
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

// LinkedDefinitions reads the definitions against which the dependencies of j are checked: its stored
// self, the jobs that it needs, and all jobs that have needs or are needed. Leaving out the others
// saves decoding them, which takes most of the time of Definitions.
func LinkedDefinitions(ctx context.Context, t *scan.Topics, j *job.Job) (map[string]topic.Job, error) {
	names := []string{j.Name}
	for _, need := range j.Needs {
		names = append(names, need.Job)
	}
	return DefinitionsWithLinked(ctx, t, names)
}

// DefinitionsWithLinked reads the definitions of the named jobs, and of all jobs that have needs or are
// needed. That is enough for the graph of dependencies, and saves decoding the others.
func DefinitionsWithLinked(ctx context.Context, t *scan.Topics, names []string) (map[string]topic.Job, error) {
	named := Filter{Names: names}.Matcher()
	stored, err := latestDefinitionsIf(ctx, t, nil, func(name string, value []byte) bool {
		return named(name) || topic.MayContain(value, "needs")
	})
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	jobs := stored.takeAll()
	var missing []string
	for _, j := range jobs {
		for _, need := range j.Job.Needs {
			if _, has := jobs[need.Job]; !has {
				missing = append(missing, need.Job)
			}
		}
	}
	needed, err := DefinitionsOf(ctx, t, missing)
	maps.Copy(jobs, needed)
	return jobs, err
}

// sharedJob returns the definition of a job, from a read that the requests of a batch share, so it may be
// a few seconds old. Scopes must be checked against Definition, which never is.
func sharedJob(ctx context.Context, t *scan.Topics, name string) (topic.Job, error) {
	jobs, err := scan.ReadForJob(ctx, t, "definitions", name, definitionsOf)
	return jobAmong(jobs, name, err)
}
