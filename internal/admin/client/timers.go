package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Timers implements admin.Inspector.
func (c *Client) Timers(ctx context.Context, f admin.TimerFilter) (list admin.TimerList, err error) {
	query := given("key", f.Key, "prefix", f.Prefix, "state", string(f.State), "after", f.After, "limit", strconv.Itoa(f.Limit))
	err = c.do(ctx, callTo(routes.ListTimers, f.Job).withQuery(query), &list)
	return list, ifMissing(err, &admin.NoJobError{Job: f.Job})
}

// ChangeTimers implements admin.Writer.
func (c *Client) ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]admin.TimerResult, error) {
	type request struct {
		Type   run.TimerRequestType `json:"type"`
		Key    string               `json:"key"`
		At     time.Time            `json:"at,omitzero"`
		Params map[string]string    `json:"params,omitempty"`
		ID     string               `json:"id,omitempty"`
	}
	all := make([]request, len(requests))
	for i, r := range requests {
		all[i] = request{r.Type, r.Key, r.At, r.Params, r.ID}
	}
	var answer struct {
		Results []admin.TimerResult `json:"results"`
	}
	err := c.do(ctx, callTo(routes.ChangeTimers, name).withBody(map[string]any{"requests": all}), &answer)
	if err == nil && len(answer.Results) != len(all) {
		err = fmt.Errorf("%s answered only %d of %d requests%s", c.o.URL, len(answer.Results), len(all), notBelfry)
	}
	return answer.Results, ifMissing(err, &admin.NoJobError{Job: name})
}
