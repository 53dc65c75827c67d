package client

import (
	"context"
	"errors"
	"net/url"

	"github.com/belfry-cron/belfry/internal/admin"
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
	err := c.get(ctx, "/report", query, &report)
	return report, ifMissing(err, errors.New("the server is too old for reports; upgrade it"))
}
