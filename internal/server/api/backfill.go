package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type backfillInput struct {
	Named
	Keyed
	Body backfillInputBody
}

// backfillInputBody replaces the instants of the options by bounds, and their parameters by typed ones.
type backfillInputBody struct {
	From bound `json:"from" doc:"Start of the time range. Days and local times are in the job's time zone."`
	To   bound `json:"to" doc:"End of the time range, inclusive."`

	Params paramValues `json:"params,omitempty" doc:"Values for the job's parameters, for all runs of the backfill."`
	chains.BackfillOptions
}

type backfillOutput struct {
	Status int
	Body   chains.BackfillResult
}

type backfillsInput struct {
	Job string `query:"job" maxLength:"200" doc:"Only backfills of this job."`
}

type backfillsOutput struct{ Body []chains.Backfill }

type stepInput struct {
	Named
	Backfill string `path:"backfill" minLength:"1" maxLength:"256" doc:"ID of the backfill."`
	Step     string `path:"step" enum:"pause,resume,cancel" doc:"The action."`
}

func (s *server) backfills() {
	const tag = "Backfill"
	register(s, operation{
		id: "backfill-job", route: routes.BackfillJob, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Run past due times", errors: []int{http.StatusNotFound},
	}, s.backfill)
	register(s, operation{
		id: "list-backfills", route: routes.ListBackfills, tag: tag, role: access.Viewer,
		summary: "List the backfills in progress", about: "Each request reads from Kafka.",
	}, func(ctx context.Context, _ access.Principal, in *backfillsInput) (*backfillsOutput, error) {
		all, err := s.Kafka.Backfills(ctx, in.Job)
		if err != nil {
			return nil, err
		}
		v, err := s.visibility(ctx)
		if err != nil {
			return nil, err
		}
		for i := range all {
			v.ConcealBackfill(&all[i].Progress)
			all[i].BlockedBy = slices.DeleteFunc(all[i].BlockedBy, func(name string) bool { return !v.Job(name) })
		}
		return &backfillsOutput{slices.DeleteFunc(all, func(b chains.Backfill) bool { return !v.Job(b.Job) || !v.At(b.Job, b.At) })}, nil
	})
	register(s, operation{
		id: "steer-backfill", route: routes.ChangeBackfill, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Pause, resume or cancel a backfill", errors: []int{http.StatusNotFound},
	}, func(ctx context.Context, who access.Principal, in *stepInput) (*receiptOutput, error) {
		return receiptResponse(s.Writer(who).ChangeBackfill(ctx, in.Job, in.Backfill, chains.BackfillStep(in.Step)))
	})
}

func (s *server) backfill(ctx context.Context, who access.Principal, in *backfillInput) (*backfillOutput, error) {
	zone, err := s.zoneOf(ctx, in.Job)
	if err != nil {
		return nil, err
	}
	from, to, err := s.bounds("body", in.Body.From, in.Body.To, zone)
	if err != nil {
		return nil, err
	}
	o := in.Body.BackfillOptions
	o.From, o.To, o.Key, o.Params = from, to.Last, in.Key, in.Body.Params.texts()
	result, err := s.Writer(who).Backfill(ctx, in.Job, o)
	if result.Backfill == "" {
		return &backfillOutput{http.StatusOK, result}, err
	}
	return &backfillOutput{http.StatusAccepted, result}, err
}
