package requests

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// strandedWait is how long a receipt waits for its warnings.
	strandedWait = 5 * time.Second
	// unneededFor is how long a job that had no dependants is taken to have none, so that a thousand
	// requests about it do not each read its state.
	unneededFor = time.Second
)

// unneeded is the job that was last found to have no dependants.
type unneeded struct {
	job string
	at  time.Time
}

// Stranded returns warnings about runs of dependent jobs that stay blocked or skipped despite a
// request for a run, a requeue, a mark or a discard. The user may expect those to continue. The
// request has been sent, so an error only costs the warnings.
func (s *Sender) Stranded(ctx context.Context, r *run.Request) []string {
	repairs := r.Type == run.RequestRequeue || r.Type == run.RequestReplay || r.Type == run.RequestMarkSucceeded
	last := s.memory.unneeded.Load()
	if !repairs && r.Type != run.RequestRun && r.Type != run.RequestDiscard || last != nil && last.job == r.Job && s.Author.Now().Sub(last.at) < unneededFor {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, strandedWait)
	defer cancel()
	st, _ := s.Advisor.State(ctx, r.Job)
	links, period := st.Links, run.Range{From: r.Due, To: r.Due}
	if links == nil || len(links.Dependants) == 0 {
		s.memory.unneeded.Store(&unneeded{r.Job, s.Author.Now()})
		return nil
	}
	if r.Type == run.RequestRun {
		if period = (run.Range{From: firstFailure(&links.Upstream), To: r.At.Add(-1)}); period.From.IsZero() {
			return nil
		}
	}
	f, err := s.Preparer.Facts(ctx, r.Job)
	spec := chain.Spec{Kind: chain.Repair, Jobs: []string{r.Job}, From: period.From}
	if err != nil || f.Graph.Job(r.Job) == nil || ReadFacts(ctx, s.Author.Topics, f, &spec) != nil {
		return nil
	}
	return chain.Stranded(f, r.Job, period, !repairs)
}

// firstFailure returns the earliest due time that a job still reports as failed to its
// dependants, or zero. Their runs may be blocked from then on.
func firstFailure(u *needs.Upstream) (first time.Time) {
	entries := slices.Clone(u.Results)
	for i := range u.Chained {
		entries = append(entries, u.Chained[i].Entry)
	}
	for i := range entries {
		if e := &entries[i]; e.Result == run.ResultFailed && (first.IsZero() || e.Due.Before(first)) {
			first = e.Due
		}
	}
	return first
}
