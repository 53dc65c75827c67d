package mutate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// timerBatch reads once what the requeues of many timers of one job need to know. They can share it,
// because the run of a timer meets no need, and its hosts do not count for other keys.
type timerBatch struct {
	hosts func() (hostFacts, error)
	needs func() (*chain.Facts, error)
}

// hostFacts are the runs of some due times of a job with each, and the hosts that it has now.
type hostFacts struct {
	ledger   *ledger.Ledger
	expected []string
}

func (s *writer) timerBatches(ctx context.Context, letters []admin.DeadLetter) map[string]*timerBatch {
	dueTimes := map[string][]time.Time{}
	for i := range letters {
		if r := letters[i].Run; r != nil && r.TimerKey != "" {
			dueTimes[r.Job] = append(dueTimes[r.Job], r.Due)
		}
	}
	batches := map[string]*timerBatch{}
	for name, due := range dueTimes {
		slices.SortFunc(due, time.Time.Compare)
		batches[name] = &timerBatch{
			hosts: sync.OnceValues(func() (hostFacts, error) { return s.readHosts(ctx, name, due) }),
			needs: sync.OnceValues(func() (*chain.Facts, error) { return s.readNeeds(ctx, name, due[0], due[len(due)-1]) }),
		}
	}
	return batches
}

// hostsOf returns the facts about the hosts of the run that q repeats.
func (s *Mutator) hostsOf(ctx context.Context, q *draft) (hostFacts, error) {
	if q.batch != nil {
		return q.batch.hosts()
	}
	return s.readHosts(ctx, q.request.Job, []time.Time{q.request.Due})
}

// needsOf returns the facts about the needs of the run that q creates.
func (s *writer) needsOf(ctx context.Context, q *draft, due time.Time) (*chain.Facts, error) {
	if q.batch != nil {
		if f, err := q.batch.needs(); !errors.Is(err, query.ErrTooManyRuns) {
			return f, err
		}
	}
	return s.readNeeds(ctx, q.request.Job, due, due)
}

// repeatedRun returns the run that q repeats, or a *admin.NoRunError.
func (s *Mutator) repeatedRun(ctx context.Context, q *draft) (ledger.Run, error) {
	if q.batch != nil {
		hosts, err := q.batch.hosts()
		if err != nil {
			return ledger.Run{}, err
		}
		if was, ok := hosts.ledger.Run(q.request.Run); ok {
			return was, nil
		}
	}
	return s.findRun(ctx, refOf(&q.request))
}

func (s *Mutator) readHosts(ctx context.Context, name string, due []time.Time) (hostFacts, error) {
	l, errLedger := s.topics.LedgerOf(ctx, name, due)
	st, errState := s.topics.State(ctx, name)
	return hostFacts{ledger: l, expected: st.Roster.Expected()}, cmp.Or(errLedger, errState)
}

func (s *writer) readNeeds(ctx context.Context, name string, from, to time.Time) (*chain.Facts, error) {
	f, err := s.facts(ctx, name)
	if err != nil {
		return nil, err
	}
	spec := chain.Spec{Kind: chain.Backfill, Jobs: []string{name}, From: from, To: to}
	return f, s.topics.ReadFacts(ctx, f, spec.Reads(f))
}
