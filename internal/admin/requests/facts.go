package requests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Facts returns the result of NewFacts, with what the principal may not see marked as hidden:
// jobs outside of its scope, and runs from a time when their job was.
func (p *Preparer) Facts(ctx context.Context, names ...string) (*chain.Facts, error) {
	f, err := NewFacts(ctx, p.author.Topics, p.author.Instant(), names...)
	f.Hidden = func(j *job.Job) bool { return !p.author.Who.Scope.Covers(j.Cluster, j.Labels) }
	if !p.author.Who.Scope.Whole() && p.runs.RanBy != nil { // a job may have been outside of the scope when it ran
		f.HiddenRun = func(id run.ID) bool { _, _, err := p.runs.RanBy(ctx, id); return err != nil }
	}
	if !p.author.Who.Scope.Whole() && p.runs.HiddenSkip != nil {
		f.HiddenSkip = func(skip *ledger.Skip) bool { return p.runs.HiddenSkip(ctx, skip) }
	}
	return f, err
}

// maxChainRuns limits how many runs are read for a chain.
const maxChainRuns = 250_000

// ErrTooManyRuns says that the ledger has more runs in a period than a chain can take into account.
var ErrTooManyRuns = fmt.Errorf("these jobs have more than %d runs in the period", maxChainRuns)

// NewFacts begins the facts from which package chain plans and judges runs with dependencies. It only reads
// definitions: those of the named jobs, and of all that have needs or are needed. Without names, or if one is
// unknown, it reads all, so that an error can suggest a similar name.
func NewFacts(ctx context.Context, t *scan.Topics, now time.Time, names ...string) (*chain.Facts, error) {
	var definitions map[string]topic.Job
	var err error
	if len(names) > 0 {
		definitions, err = jobs.DefinitionsWithLinked(ctx, t, names)
	}
	hasNamed := len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return definitions[name].Job.Name == "" })
	if err == nil && !hasNamed {
		definitions, err = jobs.Definitions(ctx, t)
	}
	return chain.NewFacts(jobs.GraphOfRecords(definitions), now), err
}

// ReadFacts adds to f the states, runs and earlier requests that the plan for spec needs. Package chain needs
// them to know which due times the jobs have had, and which of them have a result or are under way.
func ReadFacts(ctx context.Context, t *scan.Topics, f *chain.Facts, spec *chain.Spec) error {
	if err := ReadStates(ctx, t, f, spec.Reads(f)); err != nil {
		return err
	}
	reads, since := spec.Reads(f), f.Now // the earlier schedules in the states may change the periods
	for _, period := range reads {
		if period.From.Before(since) {
			since = period.From
		}
	}
	if err := ReadResults(ctx, t, f, reads, since); err != nil {
		return err
	}
	return Each(ctx, t, t.ShardsOfJobs(maps.Keys(reads)), since.Add(-scan.BeforeDue), func(r *kgo.Record) bool {
		_, wanted := reads[string(r.Key)]
		return wanted
	}, func(q *run.Request) { f.Requests[q.Job] = append(f.Requests[q.Job], *q) })
}

// ReadStates adds to f the states of the jobs in reads.
func ReadStates(ctx context.Context, t *scan.Topics, f *chain.Facts, reads chain.Reads) error {
	wanted := func(name string) bool { _, ok := reads[name]; return ok }
	stored, err := states.ReadShards(ctx, t, t.ShardsOfJobs(maps.Keys(reads)), wanted)
	if err != nil {
		return err
	}
	f.SetStates(stored.Jobs)
	f.Gaps = map[string]run.Gaps{}
	for name := range reads {
		f.Gaps[name] = stored.Gaps[topic.Partition(name, t.Shards)]
	}
	return nil
}

// ReadResults adds to f the runs of the jobs in reads, in the periods given there, from the events written since
// a time. It returns ErrTooManyRuns rather than exhaust the memory.
func ReadResults(ctx context.Context, t *scan.Topics, f *chain.Facts, reads chain.Reads, since time.Time) error {
	wanted := func(name string) bool { _, ok := reads[name]; return ok }
	runs := map[run.ID]bool{}
	ofWantedJob := func(e topic.EventHead) bool { return wanted(string(e.Job)) }
	return t.EachEvent(ctx, t.ShardsOfJobs(maps.Keys(reads)), since, "", ofWantedJob, func(e run.Event) error {
		if e.Run == "" || runs[e.Run] || reads[e.Job].Contains(e.Due) {
			runs[e.Run] = true
			f.Fold(e)
		}
		if len(runs) > maxChainRuns {
			return ErrTooManyRuns
		}
		return nil
	})
}
