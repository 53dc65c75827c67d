package api

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type auditInput struct {
	Page
	Job   string `query:"job" maxLength:"256" doc:"Only changes of this job."`
	By    string `query:"by" maxLength:"256" doc:"Only changes by this principal."`
	Since string `query:"since" format:"date-time" doc:"Only changes at this time or later."`
}

type auditOutput struct{ Body auditlog.Page }

type noticesInput struct {
	Page
	Job   string `query:"job" maxLength:"200" doc:"Only notices about this job."`
	By    string `query:"by" maxLength:"256" doc:"Only records that this scheduler or server wrote."`
	Since string `query:"since" format:"date-time" doc:"Only notices at this time or later."`
}

type noticesOutput struct{ Body noticePage }

// noticePage has a schema of its own.
type noticePage auditlog.Page

func (s *server) entries() {
	register(s, operation{
		id: "list-audit", route: routes.ListAudit, tag: "Audit", role: access.Viewer,
		summary: "List changes by users, newest first",
	}, func(ctx context.Context, _ access.Principal, in *auditInput) (*auditOutput, error) {
		since, err := parseTime(in.Since, "query.since")
		if err != nil {
			return nil, err
		}
		all, err := s.Reader.Audit(ctx, auditlog.Filter{Job: in.Job, By: in.By, Since: since, Page: paging.Page(in.Page)})
		return &auditOutput{all}, err
	})
	register(s, operation{
		id: "list-notices", route: routes.ListNotices, tag: "Notices", role: access.Viewer,
		summary: "List notices, newest first",
	}, func(ctx context.Context, _ access.Principal, in *noticesInput) (*noticesOutput, error) {
		since, err := parseTime(in.Since, "query.since")
		if err != nil {
			return nil, err
		}
		all, err := s.Reader.Notices(ctx, auditlog.Filter{Job: in.Job, By: in.By, Since: since, Page: paging.Page(in.Page)})
		return &noticesOutput{noticePage(all)}, err
	})
}
