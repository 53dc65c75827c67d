package api

import (
	"context"
	"net/http"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type acceptedClockOutput struct{ Body members.AcceptedClock }

// clock adds the route that continues the jobs that wait for a clock.
func (s *server) clock() {
	register(s, operation{
		id: "accept-clock", route: routes.AcceptClock, tag: "System", role: access.Operator, status: http.StatusAccepted, noHistory: true,
		summary: "Confirm that the schedulers' time is right",
		about: "Jobs that wait because a scheduler's clock is behind their last decision continue. Nothing changes if no job waits. " +
			"The token must not have a scope.",
	}, func(ctx context.Context, who access.Principal, _ *nothing) (*acceptedClockOutput, error) {
		accepted, err := s.Writer(who).AcceptClock(ctx)
		return &acceptedClockOutput{accepted}, err
	})
}
