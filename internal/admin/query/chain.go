package query

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxChainRuns limits how many runs are read for a chain.
const maxChainRuns = 250_000

// ErrTooManyRuns says that the ledger has more runs in a period than a chain can take into account.
var ErrTooManyRuns = fmt.Errorf("these jobs have more than %d runs in the period", maxChainRuns)

// Facts returns facts that only have definitions: those of the named jobs, and of all that have needs or are needed.
// Without names, or if one is unknown, it has all, from which a hint can be made.
func (t *Topics) Facts(ctx context.Context, now time.Time, names ...string) (*chain.Facts, error) {
	var jobs map[string]topic.Job
	var err error
	if len(names) > 0 {
		jobs, err = t.linkedDefinitions(ctx, names)
	}
	hasNamed := len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return jobs[name].Job.Name == "" })
	if err == nil && !hasNamed {
		jobs, err = t.Definitions(ctx)
	}
	return chain.NewFacts(admin.GraphOfRecords(jobs), now), err
}

// ReadFacts adds the states, the events and the requests of some jobs to f.
func (t *Topics) ReadFacts(ctx context.Context, f *chain.Facts, reads chain.Reads) error {
	since := f.Now
	for _, period := range reads {
		if period.From.Before(since) {
			since = period.From
		}
	}
	if err := t.readResults(ctx, f, reads, since); err != nil {
		return err
	}
	return t.eachRequest(ctx, t.shardsOfJobs(maps.Keys(reads)), since.Add(-beforeDue), func(r *kgo.Record) bool {
		_, wanted := reads[string(r.Key)]
		return wanted
	}, func(q *run.Request) { f.Requests[q.Job] = append(f.Requests[q.Job], *q) })
}

// readResults adds the states of some jobs to f, and their events since an instant.
func (t *Topics) readResults(ctx context.Context, f *chain.Facts, reads chain.Reads, since time.Time) error {
	wanted := func(name string) bool { _, ok := reads[name]; return ok }
	states, err := t.statesOf(ctx, t.shardsOfJobs(maps.Keys(reads)), wanted)
	if err != nil {
		return err
	}
	f.States, f.Gaps = states.Jobs, map[string]run.Gaps{}
	for name := range reads {
		f.Gaps[name] = states.Gaps[topic.Partition(name, t.Shards)]
	}
	runs := map[run.ID]bool{}
	ofWantedJob := func(e topic.EventHead) bool { return wanted(string(e.Job)) }
	return t.eachEvent(ctx, t.shardsOfJobs(maps.Keys(reads)), since, "", ofWantedJob, func(e run.Event) error {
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

// eachRequest calls each with the requests in the records that fit, once for each ID of a job.
func (t *Topics) eachRequest(ctx context.Context, shards []int32, since time.Time, fits func(*kgo.Record) bool, each func(*run.Request)) error {
	seen := map[[2]string]bool{}
	err := t.readSince(ctx, t.Names.Commands(), shards, since, func(r *kgo.Record) error {
		if !fits(r) {
			return nil
		}
		if q, err := topic.DecodeRequest(r.Value); err == nil && !seen[[2]string{q.Job, q.ID}] {
			seen[[2]string{q.Job, q.ID}] = true
			each(&q)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the requests: %w", err)
	}
	return nil
}

// minChainPrefix is the length from which the beginning of an ID can name a chain.
const minChainPrefix = 4

// Chain implements admin.Inspector.
func (t *Topics) Chain(ctx context.Context, prefix string) (chain.Status, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return chain.Status{}, err
	}
	defer release()
	id, requests, err := t.ChainRequests(ctx, prefix)
	if err != nil {
		return chain.Status{}, err
	}
	names := make([]string, len(requests))
	for i := range requests {
		names[i] = requests[i].Job
	}
	f, err := t.Facts(ctx, t.now(), names...)
	if err != nil {
		return chain.Status{}, err
	}
	reads, since := chain.Reads{}, f.Now
	for _, q := range requests {
		f.Requests[q.Job] = append(f.Requests[q.Job], q)
		if _, due, _ := q.NewRun(); due.IsZero() {
			reads.Add(q.Job, q.From, q.To)
		} else {
			reads.Add(q.Job, due, due)
		}
		if q.At.Before(since) {
			since = q.At
		}
	}
	if err := t.readResults(ctx, f, reads, since); err != nil {
		return chain.Status{}, err
	}
	return chain.StatusOf(f, id), nil
}

// ChainRequests returns the ID of the chain that begins with prefix and its requests, or an
// *admin.NoChainError. Those of a repair include the chains that it continues.
func (t *Topics) ChainRequests(ctx context.Context, prefix string) (id string, requests []run.Request, err error) {
	if len(prefix) < minChainPrefix {
		return "", nil, &admin.NoChainError{Prefix: prefix}
	}
	prefixes, found := []string{strings.ToLower(prefix)}, map[string]bool{}
	mentions := func(r *kgo.Record) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.Contains(r.Value, []byte(p)) })
	}
	var ofStep string // the chain of the backfill with that ID
	take := func(q *run.Request) {
		if q.Chain != nil && strings.HasPrefix(q.ID, prefixes[0]) {
			ofStep = q.Chain.ID
		}
		for _, own := range []string{q.Repair, chain.IDOf(q)} {
			if slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(own, p) }) {
				id, found[own], requests = cmp.Or(id, own), true, append(requests, *q)
				return
			}
		}
	}
	if err = t.eachRequest(ctx, nil, time.Time{}, mentions, take); err == nil && len(found) == 0 {
		err = t.eachUnfinishedBackfill(ctx, take)
	}
	if err == nil && len(found) == 0 && ofStep != "" {
		return t.ChainRequests(ctx, ofStep)
	}
	if err != nil || len(found) != 1 {
		return "", nil, cmp.Or[error](err, &admin.NoChainError{Prefix: prefix})
	}
	for i := range requests {
		if c := requests[i].Chain; c != nil && !found[c.ID] {
			found[c.ID], prefixes = true, append(prefixes, c.ID)
		}
	}
	if len(prefixes) > 1 {
		requests = nil
		err = t.eachRequest(ctx, nil, time.Time{}, mentions, take)
	}
	return id, requests, err
}

// eachUnfinishedBackfill rebuilds their requests, which a long backfill outlasts in Kafka.
func (t *Topics) eachUnfinishedBackfill(ctx context.Context, each func(*run.Request)) error {
	return t.searchStates(ctx, "backfill", func(st *jobstate.JobState) {
		for _, b := range st.Backfills {
			p := &b.Progress
			each(&run.Request{Type: run.RequestBackfill, ID: p.ID, Job: st.Job, At: p.At, By: p.By, From: p.From, To: p.To, Ranges: b.Ranges, Chain: p.Chain})
		}
	})
}
