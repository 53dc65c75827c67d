package runs

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// reportBody shows how reliable the jobs were.
type reportBody struct {
	admin.Report
	Request      admin.ReportRequest
	Label        string
	Days, Before string // the two periods in words
	Periods      []listing.Choice
	Chart        charts.Columns
	Rows         []admin.ReportGroup
	List         listing.List
}

// Report shows what became of the due times of a period, by job, cluster or label.
func (s Pages) Report(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	v, now := r.URL.Query(), rd.Clock.Now
	b := reportBody{Label: rd.Label, List: listing.Of(r, "name")}
	b.Request = admin.ReportRequest{Since: v.Get("since"), Month: v.Get("month"), By: v.Get("by")}
	if b.Request.Month != "" { // the form sends both
		b.Request.Since = ""
	}
	labels, err := site.ParseLabels(v.Get("label"))
	if err != nil {
		return site.Frame{}, err
	}
	b.Request.Jobs.Labels = labels // as in the command, each day counts for the labels that a job had then
	_, _, err = b.Request.Periods(now)
	if err != nil {
		return site.Frame{}, site.BadRequest(view.Capital(err.Error()) + ".")
	}
	b.Report, err = s.History.Report(ctx, b.Request, now)
	if err != nil {
		return site.Frame{}, fmt.Errorf("computing the report: %w", err)
	}
	if s.Ingester != nil && !s.Ingester.Progress().Ready {
		b.Incomplete = append(b.Incomplete, admin.CatchingUp(b.Period))
	}

	b.Days, b.Before = admin.DaysText(b.Period.From, b.Period.To), admin.DaysText(b.Previous.From, b.Previous.To)
	b.Chart = charts.Days(b.Report.Days)
	for _, p := range []listing.Option{{Value: "7d", Word: "7 days"}, {Value: "30d", Word: "30 days"}, {Value: "90d", Word: "90 days"}, {Value: "365d", Word: "a year"}} {
		chosen := b.Request.Month == "" && cmp.Or(b.Request.Since, "30d") == p.Value
		b.Periods = append(b.Periods, listing.Choice{Word: p.Word, Href: b.List.With("since", p.Value, "month", ""), On: chosen})
	}
	b.Rows, err = listing.SortPage(&b.List, b.Groups, listing.Orders[admin.ReportGroup]{
		"name":   func(x, y admin.ReportGroup) int { return cmp.Compare(x.Name, y.Name) },
		"due":    func(x, y admin.ReportGroup) int { return cmp.Compare(x.Due, y.Due) },
		"failed": func(x, y admin.ReportGroup) int { return cmp.Compare(x.Failed, y.Failed) },
		"missed": func(x, y admin.ReportGroup) int { return cmp.Compare(x.Missed, y.Missed) },
	})
	return site.Frame{Page: "report", Title: "Report", Nav: "/report", Body: b}, err
}
