package requests

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// TimerBatch reads once what the requeues of many timers of one job need to know. They can share it,
// because the run of a timer meets no need, and its hosts do not count for other keys.
type TimerBatch struct {
	hosts func() (hostFacts, error)
	needs func() (*chain.Facts, error)
}

// hostFacts are the runs of some due times of a job with each, and the hosts that it has now.
type hostFacts struct {
	ledger   *ledger.Ledger
	expected []string
}

func (p *Preparer) TimerBatches(ctx context.Context, failures []timers.Failure) map[string]*TimerBatch {
	dueTimes := map[string][]time.Time{}
	for _, f := range failures {
		if r := f.Letter.Run; r != nil && r.TimerKey != "" {
			dueTimes[r.Job] = append(dueTimes[r.Job], r.Due)
		}
	}
	batches := map[string]*TimerBatch{}
	for name, due := range dueTimes {
		slices.SortFunc(due, time.Time.Compare)
		batches[name] = &TimerBatch{
			hosts: sync.OnceValues(func() (hostFacts, error) { return p.readHosts(ctx, name, due) }),
			needs: sync.OnceValues(func() (*chain.Facts, error) { return p.readNeeds(ctx, name, due[0], due[len(due)-1]) }),
		}
	}
	return batches
}

// hostsOf returns the facts about the hosts of the run that q repeats.
func (p *Preparer) hostsOf(ctx context.Context, q *Draft) (hostFacts, error) {
	if q.Batch != nil {
		return q.Batch.hosts()
	}
	return p.readHosts(ctx, q.Request.Job, []time.Time{q.Request.Due})
}

// needsOf returns the facts about the needs of the run that q creates.
func (p *Preparer) needsOf(ctx context.Context, q *Draft, due time.Time) (*chain.Facts, error) {
	if q.Batch != nil {
		if f, err := q.Batch.needs(); !errors.Is(err, ErrTooManyRuns) {
			return f, err
		}
	}
	return p.readNeeds(ctx, q.Request.Job, due, due)
}

// repeatedRun returns the run that q repeats, or a *runs.NotFoundError.
func (p *Preparer) repeatedRun(ctx context.Context, q *Draft) (ledger.Run, error) {
	if q.Batch != nil {
		hosts, err := q.Batch.hosts()
		if err != nil {
			return ledger.Run{}, err
		}
		if was, ok := hosts.ledger.Run(q.Request.Run); ok {
			return was, nil
		}
	}
	return p.runs.Find(ctx, refOf(&q.Request))
}

func (p *Preparer) readHosts(ctx context.Context, name string, due []time.Time) (hostFacts, error) {
	l, errLedger := runs.LedgerOf(ctx, p.author.Topics, name, due)
	st, errState := states.One(ctx, p.author.Topics, name)
	return hostFacts{ledger: l, expected: st.Roster.Expected()}, cmp.Or(errLedger, errState)
}

func (p *Preparer) readNeeds(ctx context.Context, name string, from, to time.Time) (*chain.Facts, error) {
	f, err := p.Facts(ctx, name)
	if err != nil {
		return nil, err
	}
	spec := chain.Spec{Kind: chain.Backfill, Jobs: []string{name}, From: from, To: to}
	return f, ReadFacts(ctx, p.author.Topics, f, spec.Reads(f))
}
