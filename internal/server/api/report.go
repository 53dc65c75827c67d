package api

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type reportInput struct {
	Labelled
	Jobs  []string `query:"jobs,explode" maxItems:"100" doc:"Only these jobs: names, or patterns such as etl/*."`
	Since string   `query:"since" maxLength:"100" doc:"A duration such as 7d, or a date. Default: 30d."`
	Month string   `query:"month" maxLength:"100" doc:"A month such as 2026-12, instead of since."`
	By    string   `query:"by" maxLength:"200" default:"job" doc:"What to group by: job, cluster, or the key of a label."`
}

type reportOutput struct{ Body reports.Report }

func (s *server) report() {
	register(s, operation{
		id: "get-report", route: routes.GetReport, tag: "Figures", role: access.Viewer,
		summary: "Report how reliable jobs were, by job, cluster or label",
		about:   "A report covers whole days in UTC, up to 400 days back. It has the field incomplete if counts may be too low.",
	}, func(ctx context.Context, _ access.Principal, in *reportInput) (*reportOutput, error) {
		labels, err := in.labels()
		if err != nil {
			return nil, err
		}
		request := reports.Request{Since: in.Since, Month: in.Month, By: in.By, Jobs: jobs.Selector{Names: in.Jobs, Labels: labels}}
		now := s.Now()
		if _, _, err := request.Periods(now); err != nil {
			return nil, huma.Error422UnprocessableEntity(err.Error())
		}
		caughtUp := s.Ingester.AwaitRuns(ctx, s.Client, "", s.Shards)
		report, err := s.History.Report(ctx, request, now)
		if !caughtUp {
			report.Incomplete = append(report.Incomplete, reports.CatchingUp(report.Period))
		}
		return &reportOutput{report}, err
	})
}
