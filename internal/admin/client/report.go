package client

import (
	"context"
	"net/url"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// Report returns a report from the server's history.
func (c *Client) Report(ctx context.Context, r admin.ReportRequest) (admin.Report, error) {
	query := url.Values{"jobs": r.Jobs.Names}
	for name, value := range map[string]string{"since": r.Since, "month": r.Month, "by": r.By} {
		if value != "" {
			query.Set(name, value)
		}
	}
	for key, value := range r.Jobs.Labels {
		query.Add("label", key+"="+value)
	}
	var report admin.Report
	err := c.do(ctx, callTo(routes.GetReport).withQuery(query), &report)
	return report, err
}
