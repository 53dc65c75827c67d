package mutate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// chained is a downstream job in the chain of a request.
type chained struct {
	job    *job.Job
	params map[string]string
	chain  run.Chain // without its ID
}

// addDownstream makes q the first request of a chain, unless no job needs its job. If takesPart is
// not nil, it selects the downstream jobs; those that only need the others are left out too.
func (s *writer) addDownstream(ctx context.Context, q *draft, takesPart func(*job.Graph, *job.Job) (bool, error)) error {
	first := q.request.Job
	if _, err := s.allowed(ctx, first); err != nil {
		return err
	}
	all, err := s.topics.Definitions(ctx)
	if err != nil {
		return err
	}
	g := admin.GraphOfRecords(all)
	names, err := s.closure(g, first)
	if err == nil && takesPart != nil {
		names, err = narrow(g, names, takesPart)
	}
	if err != nil || len(names) == 1 {
		return err
	}
	member := map[string]bool{}
	for _, name := range names[1:] {
		member[name] = true
	}
	for _, name := range names {
		c := chained{job: g.Job(name)}
		c.chain.Dependants = slices.DeleteFunc(slices.Clone(g.Dependants(name)), func(d string) bool { return !member[d] })
		if len(c.chain.Dependants) > job.MaxDependants {
			return invalid("", "downstream", fmt.Sprintf("%s has more than %d dependants", name, job.MaxDependants), "remove some of these needs")
		}
		if name == first { // its own needs are ordinary ones
			q.request.Chain = &c.chain
			continue
		}
		for _, need := range c.job.Needs {
			if member[need.Job] || need.Job == first {
				c.chain.Needs = append(c.chain.Needs, need.Job)
			}
		}
		if c.params, err = c.job.Params.Resolve(nil); errors.As(err, new(job.Problems)) {
			return invalid("", "downstream", name+" has a required parameter", "give it a default, or request the jobs one by one")
		}
		q.downstream = append(q.downstream, c)
	}
	return nil
}

// closure returns a job and then those downstream of it, if the principal may operate them all.
func (s *writer) closure(g *job.Graph, first string) ([]string, error) {
	if g.Job(first) == nil {
		return nil, &admin.NoJobError{Job: first}
	}
	names := g.Downstream(first)
	for _, name := range names {
		if j := g.Job(name); !s.who.Scope.Covers(j.Cluster, j.Labels) { // the error must not name it
			return nil, fmt.Errorf("a downstream job is outside of the scope: %w", &access.DeniedError{Principal: s.who, Needed: access.Operator, Limited: true})
		}
	}
	if n := len(names) - 1; n > admin.MaxDownstream {
		return nil, invalid("", "downstream", fmt.Sprintf("has %d jobs", n), fmt.Sprintf("at most %d: begin further down the chain", admin.MaxDownstream))
	}
	return names, nil
}

// narrow returns the first of names, and the others that take part and need one that is returned.
// Each name must come after its needs.
func narrow(g *job.Graph, names []string, takesPart func(*job.Graph, *job.Job) (bool, error)) ([]string, error) {
	kept := []string{names[0]}
	for _, name := range names[1:] {
		if !slices.ContainsFunc(g.Needs(name), func(n job.Need) bool { return slices.Contains(kept, n.Job) }) {
			continue
		}
		ok, err := takesPart(g, g.Job(name))
		if err != nil {
			return nil, err
		}
		if ok {
			kept = append(kept, name)
		}
	}
	return kept, nil
}

// sendDownstream sends the requests of the downstream jobs. They have the instants of first, which
// is written, and IDs that follow from its ID. So if first was sent again, after a write that failed
// half way, this sends those that are missing.
func (s *writer) sendDownstream(ctx context.Context, q *draft, first *run.Request, again bool) ([]admin.Receipt, error) {
	if first.Chain == nil {
		return nil, nil
	}
	var receipts []admin.Receipt
	var missing []run.Request
	for i := range q.downstream {
		c := &q.downstream[i]
		c.chain.ID = first.Chain.ID
		r := run.Request{
			Type: first.Type, Job: c.job.Name, At: first.At, By: first.By, Params: c.params, Chain: &c.chain,
			From: first.From, To: first.To, Parallel: first.Parallel,
		}
		r.ID = uuid.NewSHA1(uuid.Nil, []byte(first.ID+"\x00"+r.Job)).String()
		var sent bool
		if again {
			var err error
			if _, sent, err = s.before(ctx, &r); err != nil {
				return nil, err
			}
		}
		if receipts = append(receipts, receipt(&r, c.job.Cluster, sent)); !sent {
			missing = append(missing, r)
		}
	}
	if err := s.writeRequests(ctx, q, missing...); err != nil {
		return nil, fmt.Errorf("%s is requested, but perhaps not all jobs downstream of it: %w", first.Job, err)
	}
	return receipts, nil
}
