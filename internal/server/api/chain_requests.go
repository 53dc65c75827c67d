package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

type startChainInput struct {
	Keyed
	Body startChainBody
}

// startChainBody is like backfillInputBody.
type startChainBody struct {
	From *bound `json:"from,omitzero" required:"false" nullable:"false" doc:"Start of a backfill, or the earliest due time of a repair. Days and local times are in the time zone of the first job."`
	To   bound  `json:"to,omitempty" doc:"End of a backfill, inclusive."`

	Params paramValues `json:"params,omitempty" doc:"Values for parameters. Each goes to all jobs that declare it."`
	chains.Options
}

type startChainOutput struct {
	Status int
	Body   chains.Plan
}

// ChainNamed is the path of a chain.
type ChainNamed struct {
	Chain string `path:"chain" minLength:"1" maxLength:"256" doc:"ID of the chain, or at least four of its first characters."`
}

type chainStepInput struct {
	ChainNamed
	Step string `path:"step" enum:"pause,resume,cancel,stop" doc:"The action. cancel lets the dispatched runs of a backfill finish. stop cancels them too."`
}

type chainStatusOutput struct{ Body chain.Status }

func (s *server) chainRequests() {
	const tag = "Chains"
	missing := []int{http.StatusNotFound}
	register(s, operation{
		id: "start-chain", route: routes.StartChain, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Run, backfill or repair jobs as one chain", errors: []int{http.StatusNotFound, http.StatusConflict},
		about: "A chain is a group of runs that start in the order of their dependencies. If nothing is started, as in a dry run, the status is 200.",
	}, s.startChain)
	register(s, operation{
		id: "get-chain", route: routes.GetChain, tag: tag, role: access.Viewer, errors: missing,
		summary: "Get the progress of a chain", about: "Each request reads from Kafka. The token needs access to all jobs of the chain.",
	}, func(ctx context.Context, _ access.Principal, in *ChainNamed) (*chainStatusOutput, error) {
		return s.visibleChain(ctx, in.Chain)
	})
	register(s, operation{
		id: "change-chain", route: routes.ChangeChain, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Pause, resume or cancel all steps of a chain", errors: missing, about: "A chain is a group of runs that were started together. The response shows its state before this request.",
	}, func(ctx context.Context, who access.Principal, in *chainStepInput) (*chainStatusOutput, error) {
		before, err := s.visibleChain(ctx, in.Chain)
		if err == nil {
			_, err = s.Writer(who).ChangeChain(ctx, before.Body.ID, chains.BackfillStep(in.Step))
		}
		return before, err
	})
}

func (s *server) visibleChain(ctx context.Context, prefix string) (*chainStatusOutput, error) {
	status, err := s.Kafka.Chain(ctx, prefix)
	if err != nil {
		return nil, err
	}
	v, err := s.visibility(ctx)
	if err == nil && !v.ConcealChain(&status) {
		return nil, &chains.NotFoundError{Prefix: prefix}
	}
	return &chainStatusOutput{status}, err
}

func (s *server) startChain(ctx context.Context, who access.Principal, in *startChainInput) (*startChainOutput, error) {
	o := in.Body.Options
	if len(o.Jobs) == 0 {
		return nil, field("body.jobs", "must name a job", "")
	}
	start := *cmp.Or(in.Body.From, new(bound))
	if o.Kind == chain.Repair && in.Body.From != nil && start == "" {
		return nil, emptyLimit("body.from")
	}
	zone, err := s.zoneOf(ctx, o.Jobs[0])
	if err != nil {
		return nil, err
	}
	from, to, err := s.bounds("body", start, in.Body.To, zone)
	if err != nil {
		return nil, err
	}
	o.From, o.To, o.Key, o.Params = from, to.Last, in.Key, in.Body.Params.texts()
	plan, err := s.Writer(who).StartChain(ctx, o)
	if plan.Chain == "" {
		return &startChainOutput{http.StatusOK, plan}, err
	}
	return &startChainOutput{http.StatusAccepted, plan}, err
}
