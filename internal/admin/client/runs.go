package client

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
)

// Runs implements admin.Reader.
func (c *Client) Runs(ctx context.Context, f admin.RunFilter) (admin.RunList, error) {
	q := ledgerQuery(&f)
	maps.Copy(q, laterFilters(&f))
	if f.Brief {
		q.Set("brief", "true")
	}
	var all admin.RunList
	err := c.get(ctx, "/ledger", q, &all)
	if isInvalid(err) {
		return c.selectRuns(ctx, f)
	}
	return all, err
}

// selectRuns is Runs for a server of release 0.7 or earlier, which refuses laterFilters. It also
// serves for a filter that is longer than the API allows.
func (c *Client) selectRuns(ctx context.Context, f admin.RunFilter) (admin.RunList, error) {
	q := ledgerQuery(&f)
	if len(laterFilters(&f)) > 0 {
		q.Set("limit", "0")
	}
	var all admin.RunList
	err := c.get(ctx, "/ledger", q, &all)
	if isInvalid(err) && f.Host == admin.AllHosts { // a server of an even earlier release knows no hosts
		q.Del("host")
		err = c.get(ctx, "/ledger", q, &all)
	}
	if err != nil {
		return all, err
	}
	selection, err := admin.NewRunSelection(ctx, c, f)
	for i := range all.Runs {
		selection.Add(&all.Runs[i])
	}
	all.Runs = selection.List().Runs
	return all, err
}

func isInvalid(err error) bool {
	p, ok := errors.AsType[*ProblemError](err)
	return ok && p.Status == http.StatusUnprocessableEntity
}

// ledgerQuery returns the parameters that a server of release 0.7 knows.
func ledgerQuery(f *admin.RunFilter) url.Values {
	q := given("job", f.Job, "host", f.Host, "since", instant(f.Since), "limit", strconv.Itoa(f.Limit))
	for _, s := range f.States {
		q.Add("state", string(s))
	}
	return q
}

// laterFilters returns the other parameters that select runs.
func laterFilters(f *admin.RunFilter) url.Values {
	q := given("cluster", f.Cluster, "worker", f.Worker, "timer_key", f.TimerKey, "trigger", string(f.Trigger))
	for _, name := range f.Jobs.Names {
		q.Add("jobs", name)
	}
	for name, value := range f.Jobs.Labels {
		q.Add("label", name+"="+value)
	}
	if f.ExitCode != nil {
		q.Set("exit_code", strconv.Itoa(*f.ExitCode))
	}
	for name, at := range map[string]time.Time{"due_from": f.DueFrom, "due_before": f.DueBefore} {
		if !at.IsZero() {
			q.Set(name, instant(at))
		}
	}
	return q
}
