package runs

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// reportBody shows how reliable the jobs were.
type reportBody struct {
	reports.Report
	Request           reports.Request
	Label             string
	Days, Before      string // the two periods in words
	Periods           []listing.Choice
	Groupings, Months []listing.Option
	CSV               string // the address
	Chart             charts.Columns
	Rows              []reports.Group
	List              listing.List
}

// Report shows what became of the due times of a period, by job, cluster or label.
func (s Pages) Report(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	b := reportBody{Label: rd.Label, List: listing.Of(r, "success")}
	var err error
	b.Request, b.Report, err = s.readReport(ctx, r.URL.Query(), rd.Clock.Now)
	if err != nil {
		return site.Frame{}, err
	}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	b.Groupings, b.Months = groupings(ahead.Labels, b.Request.By), reportMonths(rd.Clock.Now)
	b.CSV = view.Address("/report.csv", url.Values{"since": {b.Request.Since}, "month": {b.Request.Month}, "by": {b.Request.By}, "label": {r.URL.Query().Get("label")}})
	b.Days, b.Before = reports.DaysText(b.Period.From, b.Period.To), reports.DaysText(b.Previous.From, b.Previous.To)
	b.Chart = charts.Days(b.Report.Days)
	for _, p := range []listing.Option{{Value: "7d", Word: "7 days"}, {Value: "30d", Word: "30 days"}, {Value: "90d", Word: "90 days"}, {Value: "365d", Word: "a year"}} {
		chosen := b.Request.Month == "" && cmp.Or(b.Request.Since, "30d") == p.Value
		b.Periods = append(b.Periods, listing.Choice{Word: p.Word, Href: b.List.With("since", p.Value, "month", ""), On: chosen})
	}
	b.Rows, err = listing.SortPage(&b.List, b.Groups, listing.Orders[reports.Group]{
		"name":    func(x, y reports.Group) int { return cmp.Compare(x.Name, y.Name) },
		"success": func(x, y reports.Group) int { return cmp.Compare(rateOrLast(&x), rateOrLast(&y)) },
		"due":     func(x, y reports.Group) int { return cmp.Compare(x.Due, y.Due) },
		"failed":  func(x, y reports.Group) int { return cmp.Compare(x.Failed, y.Failed) },
		"missed":  func(x, y reports.Group) int { return cmp.Compare(x.Missed, y.Missed) },
	})
	return site.Frame{Page: "report", Title: "Report", Nav: "/report", Body: b}, err
}

// ReportCSV writes the report as "belfry report -o csv" does.
func (s Pages) ReportCSV(w http.ResponseWriter, r *http.Request) {
	_, report, err := s.readReport(r.Context(), r.URL.Query(), s.ReaderOf(r).Clock.Now)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="belfry-report.csv"`)
	_ = report.WriteCSV(w) // it only fails if the reader is gone
}

func (s Pages) readReport(ctx context.Context, v url.Values, now time.Time) (request reports.Request, report reports.Report, err error) {
	request = reports.Request{Since: v.Get("since"), Month: v.Get("month"), By: v.Get("by")}
	if request.Month != "" { // the form sends both
		request.Since = ""
	}
	request.Jobs.Labels, err = site.ParseLabels(v.Get("label")) // as in the command, each day counts for the labels that a job had then
	if err != nil {
		return request, report, err
	}
	_, _, err = request.Periods(now)
	if err != nil {
		return request, report, site.BadRequest(view.Capital(err.Error()) + ".")
	}
	report, err = s.History.Report(ctx, request, now)
	if err != nil {
		return request, report, fmt.Errorf("computing the report: %w", err)
	}
	if s.Ingester != nil && !s.Ingester.Progress().Ready {
		report.Incomplete = append(report.Incomplete, reports.CatchingUp(report.Period))
	}
	return request, report, nil
}

// rateOrLast sorts the groups without a success rate behind the perfect ones.
func rateOrLast(g *reports.Group) float64 {
	if g.SuccessRate == nil {
		return 2
	}
	return *g.SuccessRate
}

// maxGroupings limits the choices of "Group by".
const maxGroupings = 50

// groupings offers job, cluster, the keys of the most frequent labels, and the chosen one.
func groupings(labels []forecast.LabelCount, chosen string) []listing.Option {
	options := []listing.Option{{Value: reports.ByJob, Word: "job"}, {Value: reports.ByCluster, Word: "cluster"}}
	add := func(by string) {
		if !slices.ContainsFunc(options, func(o listing.Option) bool { return o.Value == by }) {
			options = append(options, listing.Option{Value: by, Word: "label " + strings.TrimPrefix(by, "label:")})
		}
	}
	for i := 0; i < len(labels) && len(options) < maxGroupings; i++ {
		key, _, _ := strings.Cut(labels[i].Label, "=")
		if key == reports.ByJob || key == reports.ByCluster {
			key = "label:" + key
		}
		add(key)
	}
	add(cmp.Or(chosen, reports.ByJob))
	return options
}

// reportMonths offers the months for which totals are kept, newest first.
func reportMonths(now time.Time) (options []listing.Option) {
	for day := now.UTC(); !day.Before(reports.OldestDay(now)); day = day.AddDate(0, 0, -day.Day()) {
		options = append(options, listing.Option{Value: day.Format("2006-01"), Word: day.Format("January 2006")})
	}
	return options
}

// RunsOf returns the address of a job's runs in the period.
func (b reportBody) RunsOf(name string) string {
	return view.RunsIn(name, "", b.Period.From, b.Period.To)
}
