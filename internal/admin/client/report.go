package client

import (
	"context"
	"net/url"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// Report asks the server how reliable jobs were in a period. Only a history
// can answer that, so it is no part of admin.Reader.
func (c Reader) Report(ctx context.Context, r reports.Request) (reports.Report, error) {
	query := url.Values{"jobs": r.Jobs.Names}
	for name, value := range map[string]string{"since": r.Since, "month": r.Month, "by": r.By} {
		if value != "" {
			query.Set(name, value)
		}
	}
	for key, value := range r.Jobs.Labels {
		query.Add("label", key+"="+value)
	}
	var report reports.Report
	err := c.client.do(ctx, callTo(routes.GetReport).withQuery(query), &report)
	return report, err
}
