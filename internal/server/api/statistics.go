package api

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// Period is the time for which statistics are requested.
type Period struct {
	Job     string `query:"job" maxLength:"200" doc:"Only this job."`
	Cluster string `query:"cluster" maxLength:"100" doc:"Only jobs of this cluster."`
	From    bound  `query:"from" doc:"Start of the time range."`
	To      bound  `query:"to" doc:"End of the time range. Default: now."`
	Zoned
}

type statsInput struct {
	Period
	Buckets int `query:"buckets" minimum:"1" maximum:"1000" default:"24" doc:"Number of parts of equal length."`
}

type statsOutput struct {
	Body struct {
		Buckets    []history.Bucket  `json:"buckets"`
		Period     periods.Period    `json:"period" doc:"The time range, which excludes its end."`
		Incomplete []reports.DataGap `json:"incomplete,omitempty" doc:"Parts of the time range for which counts may be too low. /report keeps its totals for longer."`
	}
}

type calendarInput struct{ Period }

type calendarOutput struct {
	Body struct {
		Days   []history.Day  `json:"days"`
		Period periods.Period `json:"period" doc:"The time range. The days of both ends are included."`
	}
}

type overviewOutput struct{ Body history.Overview }

type statusOutput struct{ Body status.Status }

func (s *server) statistics() {
	const tag = "Figures"
	register(s, operation{
		id: "overview", route: routes.GetOverview, tag: tag, role: access.Viewer,
		summary: "Get an overview in numbers",
	}, func(ctx context.Context, _ access.Principal, _ *nothing) (*overviewOutput, error) {
		o, err := s.History.Overview(ctx, s.Now())
		return &overviewOutput{o}, err
	})
	register(s, operation{
		id: "get-status", route: routes.GetStatus, tag: tag, role: access.Viewer,
		summary: "Get a health summary, with problems and the jobs that need attention",
	}, func(ctx context.Context, _ access.Principal, _ *nothing) (*statusOutput, error) {
		status, err := s.Reader.Status(ctx)
		return &statusOutput{status}, err
	})
	register(s, operation{
		id: "stats", route: routes.GetStats, tag: tag, role: access.Viewer, errors: []int{http.StatusNotFound},
		summary: "Count the results of runs over time, with quantiles of duration and lateness",
	}, func(ctx context.Context, who access.Principal, in *statsInput) (*statsOutput, error) {
		p, err := s.period(ctx, who, &in.Period, 24*time.Hour, func(end periods.Bound) time.Time { return end.Before })
		if err != nil {
			return nil, err
		}
		out := &statsOutput{}
		out.Body.Period = p
		out.Body.Buckets, err = s.History.Stats(ctx, in.Job, in.Cluster, p.From, p.To, in.Buckets)
		if err != nil {
			return nil, err
		}
		out.Body.Incomplete, err = s.History.StatsGaps(ctx, in.Job, in.Cluster, p.From, p.To)
		if !s.Ingester.Progress().Ready {
			out.Body.Incomplete = append(out.Body.Incomplete, reports.CatchingUp(p))
		}
		return out, err
	})
	register(s, operation{
		id: "calendar", route: routes.GetCalendar, tag: tag, role: access.Viewer, errors: []int{http.StatusNotFound},
		summary: "Count the runs in each hour of each day",
	}, func(ctx context.Context, who access.Principal, in *calendarInput) (*calendarOutput, error) {
		p, err := s.period(ctx, who, &in.Period, 31*24*time.Hour, func(end periods.Bound) time.Time { return end.Last })
		if err != nil {
			return nil, err
		}
		if p.To.Sub(p.From) > (history.MaxDays-1)*24*time.Hour {
			return nil, field("query.from", "is more than 399 days before to", string(in.From))
		}
		out := &calendarOutput{}
		out.Body.Period = p
		out.Body.Days, err = s.History.Calendar(ctx, in.Job, in.Cluster, p.From, p.To, p.From.Location())
		return out, err
	})
}

// period returns the requested time, or the last part of it up to now. A
// principal with a scope must name a job or one of its clusters.
func (s *server) period(ctx context.Context, who access.Principal, p *Period, long time.Duration, endOf func(periods.Bound) time.Time) (periods.Period, error) {
	zone, err := p.zone()
	if err != nil {
		return periods.Period{}, err
	}
	from, end, err := s.bounds("query", p.From, p.To, zone)
	if err != nil {
		return periods.Period{}, err
	}
	to := endOf(end)
	if to.IsZero() {
		to = s.Now()
	}
	if from.IsZero() {
		from = to.Add(-long)
	}
	period := periods.New(from, to, zone)
	if !from.Before(to) {
		return period, field("query.to", "must be after from", string(p.To))
	}
	if p.Job != "" {
		return period, s.needJob(ctx, p.Job)
	}
	if len(who.Scope.Labels) > 0 {
		return period, huma.Error403Forbidden(who.Name + " is limited by labels, so it can only read the statistics of one job at a time. Set the parameter job")
	}
	if !who.Scope.Covers(p.Cluster, nil) {
		return period, huma.Error403Forbidden(who.Name + " has a limited scope: name a job in it, or one of its clusters")
	}
	return period, nil
}
