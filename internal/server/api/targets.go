package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

type targetsOutput struct {
	Body struct {
		Targets []notify.Info `json:"targets" doc:"Targets of this server; empty if it sends no notices."`
	}
}

type targetInput struct {
	Target string `path:"target" minLength:"1" maxLength:"63" doc:"Name of the target."`
}

func (s *server) targets() {
	const tag = "Notices"
	register(s, operation{
		id: "list-targets", route: routes.ListTargets, tag: tag, role: access.Viewer,
		summary: "List the targets of notices",
	}, func(context.Context, access.Principal, *struct{}) (*targetsOutput, error) {
		out := &targetsOutput{}
		out.Body.Targets = []notify.Info{}
		if s.Notices != nil {
			out.Body.Targets = append(out.Body.Targets, s.Notices.Targets()...)
		}
		return out, nil
	})
	register(s, operation{
		id: "test-target", route: routes.TestTarget, tag: tag, role: access.Operator, status: http.StatusNoContent,
		summary: "Send a test notice to a target", errors: []int{http.StatusNotFound, http.StatusBadGateway},
	}, func(ctx context.Context, who access.Principal, in *targetInput) (*struct{}, error) {
		if s.Notices == nil {
			return nil, huma.Error404NotFound("this server sends no notices, because it was started without --notices")
		}
		var errAudit error
		log := notices.TestLog{Topics: s.Kafka.Topics, Who: who, Target: in.Target}
		err := s.Notices.AuditedTest(ctx, in.Target, func() error {
			errAudit = log.Begin(ctx)
			return errAudit
		})
		log.End(ctx, err)
		if errAudit != nil {
			return nil, errAudit
		}
		if errors.As(err, new(*notify.NoTargetError)) {
			return nil, huma.Error404NotFound(err.Error())
		}
		if err != nil {
			return nil, huma.Error502BadGateway(err.Error())
		}
		return nil, nil
	})
}
