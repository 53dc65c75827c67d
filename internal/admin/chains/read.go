package chains

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Backfills returns the unfinished backfills of a job, or of all jobs if the name is
// empty, by job and age. It finds them in the jobs' states.
func Backfills(ctx context.Context, t *scan.Topics, jobName string) ([]Backfill, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	stored := map[string]jobstate.JobState{}
	wanted := func(name string) bool { return jobName == "" || name == jobName }
	_, err = states.Each(ctx, t, t.ShardOf(jobName), wanted, func(st *jobstate.JobState) {
		if len(st.Backfills) > 0 {
			stored[st.Job] = *st
		}
	})
	all := []Backfill{}
	if err != nil || len(stored) == 0 {
		return all, err
	}
	f, err := requests.NewFacts(ctx, t, t.CurrentTime(), slices.Collect(maps.Keys(stored))...)
	if err != nil {
		return nil, err
	}
	f.SetStates(stored)
	for name, st := range stored {
		for i := range st.Backfills {
			b := Backfill{Job: name, Progress: st.Backfills[i].Progress}
			b.Total, b.Blocked, b.BlockedBy = f.Outstanding(name, &st.Backfills[i])
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b Backfill) int { return cmp.Or(cmp.Compare(a.Job, b.Job), a.At.Compare(b.At)) })
	return all, nil
}

// minChainPrefix is the length from which the beginning of an ID can name a chain.
const minChainPrefix = 4

// Status returns how far the chain is whose ID begins with prefix, or a *NotFoundError. No record describes a
// chain as a whole, so it is put together from the requests and the runs of its jobs.
func Status(ctx context.Context, t *scan.Topics, prefix string) (chain.Status, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return chain.Status{}, err
	}
	defer release()
	id, parts, err := requestsOf(ctx, t, prefix)
	if err != nil {
		return chain.Status{}, err
	}
	names := make([]string, len(parts))
	for i := range parts {
		names[i] = parts[i].Job
	}
	f, err := requests.NewFacts(ctx, t, t.CurrentTime(), names...)
	if err != nil {
		return chain.Status{}, err
	}
	reads, since := chain.Reads{}, f.Now
	for _, q := range parts {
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
	if err := requests.ReadStates(ctx, t, f, reads); err != nil {
		return chain.Status{}, err
	}
	if err := requests.ReadResults(ctx, t, f, reads, since); err != nil {
		return chain.Status{}, err
	}
	return chain.StatusOf(f, id), nil
}

// requestsOf searches the topic of requests for the chain whose ID begins with prefix, and returns its
// full ID and its requests, or a *NotFoundError. The ID of one of its backfills finds it too. The
// requests of a repair include those of the chains that it continues.
func requestsOf(ctx context.Context, t *scan.Topics, prefix string) (id string, parts []run.Request, err error) {
	if len(prefix) < minChainPrefix {
		return "", nil, &NotFoundError{Prefix: prefix}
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
				id, found[own], parts = cmp.Or(id, own), true, append(parts, *q)
				return
			}
		}
	}
	if err = requests.Each(ctx, t, nil, time.Time{}, mentions, take); err == nil && len(found) == 0 {
		err = eachUnfinishedBackfill(ctx, t, take)
	}
	if err == nil && len(found) == 0 && ofStep != "" {
		return requestsOf(ctx, t, ofStep)
	}
	if err != nil || len(found) != 1 {
		return "", nil, cmp.Or[error](err, &NotFoundError{Prefix: prefix})
	}
	for i := range parts {
		if c := parts[i].Chain; c != nil && !found[c.ID] {
			found[c.ID], prefixes = true, append(prefixes, c.ID)
		}
	}
	if len(prefixes) > 1 {
		parts = nil
		err = requests.Each(ctx, t, nil, time.Time{}, mentions, take)
	}
	return id, parts, err
}

// eachUnfinishedBackfill calls each with the request of every unfinished backfill, rebuilt from its
// job's state. A long backfill can last longer than Kafka keeps its request.
func eachUnfinishedBackfill(ctx context.Context, t *scan.Topics, each func(*run.Request)) error {
	return states.Search(ctx, t, "backfill", func(st *jobstate.JobState) {
		for _, b := range st.Backfills {
			p := &b.Progress
			each(&run.Request{Type: run.RequestBackfill, ID: p.ID, Job: st.Job, At: p.At, By: p.By, From: p.From, To: p.To, Ranges: b.Ranges, Chain: p.Chain})
		}
	})
}
