package jobs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Sample has the jobs that a status or a diagnosis looks at.
type Sample struct {
	// Jobs are in the order of their names. Of the jobs that are alike, they have only the first ones.
	Jobs []JobState
	// Graph has at least the jobs that have needs or are needed.
	Graph *job.Graph
	Locks []states.Lock
	// Unlisted is as in JobStates. RunningDeleted counts the started runs of deleted jobs.
	Unlisted, RunningDeleted int
}

// ReadSample reads all jobs, but keeps only a sample in which status.Of and diagnosis.Check find the
// same as in all of them, so that a status needs little memory. It calls factsOf for every job, in no
// order and without its Wait, so that the caller can count them.
func ReadSample(ctx context.Context, t *scan.Topics, factsOf func(*JobState) diagnosis.Job) (Sample, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return Sample{}, err
	}
	defer release()
	passes, err := t.Passes(ctx)
	if err != nil {
		return Sample{}, fmt.Errorf("reading the jobs: %w", err)
	}
	scan, chosen := newJobScan(ctx, t, nil), sampler{groups: map[jobGroup][]*scannedJob{}}
	scan.visit = func(j *scannedJob) { chosen.offer(j, factsOf(&j.state)) }
	for _, partitions := range passes {
		stored, err := scan.definitions(ctx, partitions)
		if err != nil {
			return Sample{}, err
		}
		if err := scan.add(ctx, partitions, stored); err != nil {
			return Sample{}, err
		}
	}
	graph, err := scan.graph(ctx)
	if err := cmp.Or(err, scan.finish(ctx)); err != nil {
		return Sample{}, err
	}
	slices.SortFunc(scan.locks, func(a, b states.Lock) int { return cmp.Compare(a.Name, b.Name) })
	sample := Sample{Graph: graph, Locks: scan.locks, Unlisted: scan.unlisted, RunningDeleted: scan.runningDeleted}
	work := map[string]unfinishedWork{}
	for _, j := range chosen.all() {
		sample.Jobs = append(sample.Jobs, j.state)
		work[j.state.Job.Job.Name] = j.work
	}
	return sample, scan.addWaits(ctx, sample.Jobs, work)
}

// graph returns the graph of dependencies of the scanned jobs. It first reads the needed jobs that the scan has not kept.
func (s *jobScan) graph(ctx context.Context) (*job.Graph, error) {
	var needed []string
	for _, j := range s.knownJobs() {
		for _, need := range j.Needs {
			needed = append(needed, need.Job)
		}
	}
	err := s.readMissing(ctx, needed)
	return job.NewGraph(slices.Values(s.knownJobs())), err
}

// knownJobs returns the definitions that the scan has kept, in no order, without the entries of missing jobs.
func (s *jobScan) knownJobs() []*job.Job {
	return slices.DeleteFunc(slices.Collect(maps.Values(s.known)), func(j *job.Job) bool { return j == nil })
}

// sampler keeps the first jobs of each group. Keeping all that have a problem would not do: while
// no scheduler runs, all jobs are late.
type sampler struct {
	individual []*scannedJob
	groups     map[jobGroup][]*scannedJob // each by name
}

// jobGroup is what jobs must share so that a few can stand for all.
type jobGroup struct {
	facts  diagnosis.Group
	health health.Summary
	// waits has the states and reasons of the unfinished runs of a late job, on which its Wait depends.
	waits string
}

// offer keeps a copy of a job if it has details of its own, such as running attempts, or is
// among the first by name of the jobs that are in the same condition.
func (s *sampler) offer(j *scannedJob, facts diagnosis.Job) {
	if facts.Individual() || len(j.state.LostCommands) > 0 {
		s.individual = append(s.individual, new(*j))
		return
	}
	group, size := jobGroup{facts: facts.Group(), health: j.state.Health()}, max(diagnosis.GroupSize, MaxTroubled)
	if group.health.Stalled {
		size = MaxStalled
	}
	if j.state.Late {
		group.waits = kindsOfWaits(j.work.runs)
	}
	first := s.groups[group]
	i, _ := slices.BinarySearchFunc(first, j, byName)
	if i < size {
		first = slices.Insert(first, i, new(*j))
		s.groups[group] = first[:min(len(first), size)]
	}
}

// kindsOfWaits returns the different states and reasons of unfinished runs as one sorted text. Late jobs
// with the same text probably wait for the same thing, so a few can stand for all.
func kindsOfWaits(runs []ledger.Run) string {
	kinds := make([]string, len(runs))
	for i := range runs {
		kinds[i] = string(runs[i].State) + ":" + run.BareReason(runs[i].Reason)
	}
	slices.Sort(kinds)
	return strings.Join(slices.Compact(kinds), " ")
}

// all returns the jobs that the sampler has kept, sorted by name.
func (s *sampler) all() []*scannedJob {
	all := s.individual
	for _, first := range s.groups {
		all = append(all, first...)
	}
	slices.SortFunc(all, byName)
	return all
}

// byName compares two scanned jobs by their names, for sorting.
func byName(a, b *scannedJob) int { return cmp.Compare(a.state.Job.Job.Name, b.state.Job.Job.Name) }

// MaxTroubled is how many jobs of each condition a Status lists.
const MaxTroubled = 8
