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

// TimerBatches returns a TimerBatch for each job that has dead runs of timers among the failures. Each reads its facts once,
// when they are first needed, so that requeuing thousands of timers does not read the ledger for each.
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

// hostsOf returns the runs on each host of the due time that q repeats, and the hosts that the
// job has now. It uses the shared read of q's batch, if there is one.
func (p *Preparer) hostsOf(ctx context.Context, q *Draft) (hostFacts, error) {
	if q.Batch != nil {
		return q.Batch.hosts()
	}
	return p.readHosts(ctx, q.Request.Job, []time.Time{q.Request.Due})
}

// needsOf returns what is known of the dependencies of the run that q creates for a due time. It
// uses the shared read of q's batch, unless that has too many runs.
func (p *Preparer) needsOf(ctx context.Context, q *Draft, due time.Time) (*chain.Facts, error) {
	if q.Batch != nil {
		if f, err := q.Batch.needs(); !errors.Is(err, ErrTooManyRuns) {
			return f, err
		}
	}
	return p.readNeeds(ctx, q.Request.Job, due, due)
}

// repeatedRun returns the run that q requeues or replays, or a
// *runs.NotFoundError. It looks in the shared read of q's batch first.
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

// readHosts reads from Kafka all runs of some due times of a job that runs on every host,
// and the hosts that it has now. due must be sorted, and not empty.
func (p *Preparer) readHosts(ctx context.Context, name string, due []time.Time) (hostFacts, error) {
	l, errLedger := runs.LedgerOf(ctx, p.author.Topics, name, due)
	st, errState := states.One(ctx, p.author.Topics, name)
	return hostFacts{ledger: l, expected: st.Roster.Expected()}, cmp.Or(errLedger, errState)
}

// readNeeds reads the definitions, states and runs that say whether the dependencies
// of a job are met for its due times between from and to.
func (p *Preparer) readNeeds(ctx context.Context, name string, from, to time.Time) (*chain.Facts, error) {
	f, err := p.Facts(ctx, name)
	if err != nil {
		return nil, err
	}
	spec := chain.Spec{Kind: chain.Backfill, Jobs: []string{name}, From: from, To: to}
	return f, ReadFacts(ctx, p.author.Topics, f, &spec)
}
