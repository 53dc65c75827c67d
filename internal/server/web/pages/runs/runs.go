package runs

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// searchOf converts the query for history. Days are in the reader's zone.
func searchOf(q view.RunQuery, c view.Clock) (history.RunSearch, error) {
	f := history.RunSearch{
		Job: q.Job, Conditions: q.Conditions, Text: q.Text, After: q.After, Limit: listing.PageRows,
		WithSkips: q.State == "" || q.State == "skipped",
	}
	var err error
	if f.States, err = runs.ParseStates(strings.Fields(q.State)...); err != nil {
		return f, site.BadRequest("The filter is not valid: " + err.Error() + ".")
	}
	if f.Labels, err = site.ParseLabels(q.Label); err != nil {
		return f, err
	}
	if q.ExitCode.Validate() != nil {
		return f, site.BadField("exit_code", fmt.Sprintf("The exit code must be a number, not %q.", q.ExitCode))
	}
	f.From, f.To, err = site.ParsePeriod(q.From, q.To, c)
	return f, err
}

// runsBody is the list of runs.
type runsBody struct {
	Filter view.RunQuery
	List   listing.List
	Period string // the instants of the filter, if it has any
	Limits string // what a search in the output leaves out
	Rows   []summary.Run
	Until  view.Moment // how far back runs were searched, if the search stopped early
	States []listing.Choice
	Wide   bool // one of the filters under "More filters" is in use

	Clusters, Workers, Hosts listing.Picker
}

// List shows the runs that match a filter.
func (s Pages) List(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	q := routes.DecodeQuery[view.RunQuery](r.URL.Query())
	b := runsBody{Filter: q, List: listing.Of(r, "-due"), Wide: q.Conditions != runs.Conditions{} || q.From+q.To != ""}
	filter, err := searchOf(q, rd.Clock)
	if err == nil {
		filter.Job, filter.JobPart, err = s.JobName(ctx, q.Job)
	}
	if err == nil {
		err = s.listRuns(ctx, rd, &b, filter)
	}
	err = cmp.Or(s.addRunFilters(ctx, &b), err) // after a mistake, the form is shown again
	if q.Text != "" {
		b.Limits = history.TextSearchLimits()
	}
	if q.From+q.To != "" && err == nil {
		last := filter.To
		if !last.IsZero() {
			last = last.Add(-time.Millisecond)
		}
		b.Period = periods.New(filter.From, last, rd.Clock.Zone).String()
	}
	f := site.Frame{Page: "runs", Title: "Runs", Nav: "/runs", Body: b}
	if q.After == "" && !b.List.Reordered() {
		f.Live = "all=1"
	}
	return f, err
}

func (s Pages) listRuns(ctx context.Context, rd site.Reader, b *runsBody, f history.RunSearch) error {
	if b.List.Reordered() {
		f.Limit = listing.SortedRows
	}
	page, err := s.SearchRuns(ctx, f)
	if err != nil {
		return err
	}
	b.Rows = summary.Runs(s.Env, page.Runs, rd)
	if !b.List.Reordered() {
		b.Until = rd.Clock.Moment(page.Until)
		b.List.Continues(page.Next)
		return nil
	}
	b.List.OnlyLatest(len(b.Rows), "run", page.Next)
	b.Rows, err = listing.SortPage(&b.List, b.Rows, listing.Orders[summary.Run]{
		"job":    func(x, y summary.Run) int { return strings.Compare(x.Job, y.Job) },
		"due":    func(x, y summary.Run) int { return x.Due.At.Compare(y.Due.At) },
		"state":  func(x, y summary.Run) int { return strings.Compare(x.Mark.Word, y.Mark.Word) },
		"took":   func(x, y summary.Run) int { return cmp.Compare(x.Duration, y.Duration) },
		"late":   func(x, y summary.Run) int { return cmp.Compare(x.Lateness, y.Lateness) },
		"worker": func(x, y summary.Run) int { return strings.Compare(x.Worker, y.Worker) },
	})
	return err
}

// addRunFilters adds the values that the filters offer.
func (s Pages) addRunFilters(ctx context.Context, b *runsBody) error {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return err
	}
	roster, err := s.Reader.Members(ctx, members.Filter{All: true})
	if err != nil {
		return fmt.Errorf("reading the members: %w", err)
	}
	var workers []string
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Role == member.RoleWorker {
			workers = append(workers, m.ID)
		}
	}
	for i := range b.Rows {
		workers = append(workers, b.Rows[i].Worker)
	}
	b.Clusters = listing.ClusterPicker(ahead, b.Filter.Cluster)
	b.Hosts = listing.PickerOf("Host (for jobs that run on every worker)", "host", b.Filter.Host, slices.Clone(workers))
	b.Workers = listing.PickerOf("Worker", "worker", b.Filter.Worker, workers)
	b.States = b.List.Choices("state", listing.Option{Value: "", Word: "all"}, listing.Option{Value: "unstarted", Word: "not started"}, listing.Option{Value: "running"},
		listing.Option{Value: "failed"}, listing.Option{Value: "succeeded"}, listing.Option{Value: "skipped"}, listing.Option{Value: "cancelled"})
	return nil
}
