package api

import (
	"context"
	"net/http"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type workerInput struct {
	Worker string `path:"worker" maxLength:"256" doc:"Name of the worker." example:"web1"`
}

// workers adds the routes that drain and undrain a worker.
func (s *server) workers() {
	const tag = "System"
	missing := []int{http.StatusNotFound}
	register(s, operation{
		id: "drain-worker", route: routes.DrainWorker, tag: tag, role: access.Operator, status: http.StatusAccepted, noHistory: true,
		summary: "Drain a worker, so that it does not start new runs", errors: missing,
		about: "Its running commands continue. The worker stays drained through restarts. The token's scope must cover the worker's whole cluster. " +
			"To wait until it is idle, poll /members until its entry has \"drained\": true, and the field \"unlisted\" (the number of its remaining runs) is absent.",
	}, func(ctx context.Context, who access.Principal, in *workerInput) (*nothing, error) {
		return nil, s.Writer(who).Drain(ctx, in.Worker)
	})
	register(s, operation{
		id: "undrain-worker", route: routes.UndrainWorker, tag: tag, role: access.Operator, status: http.StatusAccepted, noHistory: true,
		summary: "Let a drained worker start runs again", errors: missing,
	}, func(ctx context.Context, who access.Principal, in *workerInput) (*nothing, error) {
		return nil, s.Writer(who).Undrain(ctx, in.Worker)
	})
}
