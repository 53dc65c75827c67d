package api

import (
	"context"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type chainInput struct {
	RunNamed
	Zoned
}

type chainOutput struct{ Body *explain.ExplainedChain }

type markInput struct {
	RunNamed
	Body *markBody
}

type markBody struct {
	Outputs map[string]string `json:"outputs,omitempty" doc:"Values for outputs that the job declares, at most 4 KiB. They are not secret."`
}

// chains adds the operations about runs that other runs need.
func (s *server) chains() {
	const tag = "Runs"
	missing := []int{http.StatusNotFound}
	register(s, operation{
		id: "explain-run", route: routes.ExplainRun, tag: tag, role: access.Viewer, errors: missing,
		summary: "Find the dependency that blocks a run",
		about:   "The list of blockers is empty unless the run is waiting for a dependency or was skipped because of one.",
	}, s.chain)
	register(s, operation{
		id: "mark-run-succeeded", route: routes.MarkRunSucceeded, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Mark a run as succeeded, to unblock the jobs that depend on it", errors: missing,
		about: "The run must have ended without success. It keeps its state, and its dead letter is closed.",
	}, func(ctx context.Context, who access.Principal, in *markInput) (*receiptOutput, error) {
		r, err := s.Reader.Run(ctx, in.Run)
		if err != nil {
			return nil, err
		}
		var outputs map[string]string
		if in.Body != nil {
			outputs = in.Body.Outputs
		}
		return receiptResponse(s.Writer(who).MarkSucceeded(ctx, runs.RefOf(&r), outputs))
	})
}

func (s *server) chain(ctx context.Context, who access.Principal, in *chainInput) (*chainOutput, error) {
	zone, err := in.zone()
	if err != nil {
		return nil, err
	}
	r, err := s.Reader.Run(ctx, in.Run)
	if err != nil {
		return nil, err
	}
	c, err := explain.FollowChain(ctx, s.Reader, explain.BoundedPlanner(s.Writer(who)), &r)
	return &chainOutput{c.Explained(func(at time.Time) string { return at.In(zone).Format(time.DateTime + " MST") })}, err
}
