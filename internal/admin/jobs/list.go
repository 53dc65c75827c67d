package jobs

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// List reads the jobs of a filter from Kafka, sorted by name, each with its pause and its next due time.
func List(ctx context.Context, t *scan.Topics, f Filter) ([]JobStatus, error) {
	all, _, err := listJobs(ctx, t, f, func(j *scannedJob) JobStatus { return j.state.JobStatus })
	return all, err
}

// ListStates is like List, and adds each job's unfinished runs, its health and what it
// waits for. In a server, it waits for a turn of the budget.
func ListStates(ctx context.Context, t *scan.Topics, f Filter) (JobStates, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return JobStates{}, err
	}
	defer release()
	work := map[string]unfinishedWork{}
	jobs, scan, err := listJobs(ctx, t, f, func(j *scannedJob) JobState {
		if !j.work.isEmpty() {
			work[j.state.Job.Job.Name] = j.work
		}
		return j.state
	})
	if err != nil {
		return JobStates{}, err
	}
	return JobStates{Jobs: jobs, Unlisted: scan.unlisted}, scan.addWaits(ctx, jobs, work)
}

// listJobs reads the definitions and states of a filter's jobs, and returns what rowOf makes of each, sorted by
// name. It also returns the scan, which knows the locks and running runs that explain waits.
func listJobs[T any](ctx context.Context, t *scan.Topics, f Filter, rowOf func(*scannedJob) T) ([]T, *jobScan, error) {
	hinted := len(f.Among.Names)+len(f.Among.Labels) > 0 || f.Mention != ""
	if hinted && len(f.Names) == 0 {
		names, err := candidates(ctx, t, &f)
		if err != nil || len(names) == 0 {
			return []T{}, newJobScan(ctx, t, nil), err
		}
		f.Names = names
	}
	if f.WithLinked && len(f.Names) > 0 {
		linked, err := DefinitionsWithLinked(ctx, t, f.Names)
		if err != nil {
			return nil, nil, err
		}
		f.Names = slices.AppendSeq(slices.Clone(f.Names), maps.Keys(linked))
	}
	scan := newJobScan(ctx, t, f.Names)
	stored, err := scan.definitions(ctx, scan.partitions)
	if err != nil {
		return nil, nil, err
	}
	// Each row is written to its place at once, because growing and sorting a list of them would take twice the memory.
	names := slices.Sorted(maps.Keys(stored.records))
	rows, filled := make([]T, len(names)), make([]bool, len(names))
	scan.visit = func(j *scannedJob) {
		i, found := slices.BinarySearch(names, j.state.Job.Job.Name)
		inCluster := f.Cluster == "" || j.state.Job.Job.Cluster == f.Cluster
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

// candidates returns the names of the jobs that may have the names, labels and text that a filter asks for. It
// only searches the bytes of their records, so that the others need not be decoded.
func candidates(ctx context.Context, t *scan.Topics, f *Filter) ([]string, error) {
	texts := []string{f.Mention}
	for name, value := range f.Among.Labels {
		texts = append(texts, name, value)
	}
	stored, err := latestDefinitionsIf(ctx, t, nil, func(name string, value []byte) bool {
		lacks := func(text string) bool { return !topic.MayContain(value, text) }
		return f.Among.MatchesName(name) && !slices.ContainsFunc(texts, lacks)
	})
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	return slices.Collect(maps.Keys(stored.records)), nil
}
