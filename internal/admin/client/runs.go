package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
)

// Runs asks the server for the runs of a filter, newest due time first. If the
// filter exceeds the API's limits, it is applied here.
func (c Reader) Runs(ctx context.Context, f runs.Filter) (runs.List, error) {
	q := ledgerQuery(&f)
	maps.Copy(q, narrowingQuery(&f))
	if f.Brief {
		q.Set("brief", "true")
	}
	var all runs.List
	err := c.client.do(ctx, callTo(routes.ListLedger).withQuery(q), &all)
	if isInvalid(err) {
		return c.selectRuns(ctx, f)
	}
	return all, err
}

// selectRuns is Runs for a filter that is longer than the API allows. It asks for more runs, and applies the filter itself.
func (c Reader) selectRuns(ctx context.Context, f runs.Filter) (runs.List, error) {
	q := ledgerQuery(&f)
	if len(narrowingQuery(&f)) > 0 {
		q.Set("limit", "0")
	}
	var all runs.List
	err := c.client.do(ctx, callTo(routes.ListLedger).withQuery(q), &all)
	if err != nil {
		return all, err
	}
	selection, err := runs.NewSelection(ctx, c.Jobs, f)
	for i := range all.Runs {
		selection.Add(&all.Runs[i])
	}
	all.Runs = selection.List().Runs
	return all, err
}

// isInvalid reports whether the server has refused the parameters or the body of a request.
func isInvalid(err error) bool { return problemWith(err, http.StatusUnprocessableEntity) != nil }

// ledgerQuery returns the parameters for the job, the host, the states, the period and the limit of a filter.
func ledgerQuery(f *runs.Filter) url.Values {
	q := given("job", f.Job, "host", f.Host, "since", instant(f.Since), "limit", strconv.Itoa(f.Limit))
	for _, s := range f.States {
		q.Add("state", string(s))
	}
	return q
}

// narrowingQuery returns the parameters for the rest of a filter, which selectRuns can also apply itself.
func narrowingQuery(f *runs.Filter) url.Values {
	q := routes.EncodeQuery(f.Conditions)
	q.Del("host") // it can add runs, so ledgerQuery has it
	for _, name := range f.Jobs.Names {
		q.Add("jobs", name)
	}
	for name, value := range f.Jobs.Labels {
		q.Add("label", name+"="+value)
	}
	for name, at := range map[string]time.Time{"due_from": f.DueFrom, "due_before": f.DueBefore} {
		if !at.IsZero() {
			q.Set(name, instant(at))
		}
	}
	return q
}
