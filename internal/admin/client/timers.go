package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Timers asks the server for a page of a job's timers.
func (c Reader) Timers(ctx context.Context, f timers.Filter) (list timers.List, err error) {
	query := given("key", f.Key, "prefix", f.Prefix, "state", string(f.State), "after", f.After, "limit", strconv.Itoa(f.Limit))
	err = c.client.do(ctx, callTo(routes.ListTimers, f.Job).withQuery(query), &list)
	return list, ifMissing(err, &jobs.NotFoundError{Job: f.Job})
}

// ChangeTimers sends requests that set or cancel timers of a job, and returns the result of each, in order.
func (c Writer) ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]timers.Result, error) {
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
		Results []timers.Result `json:"results"`
	}
	err := c.client.do(ctx, callTo(routes.ChangeTimers, name).withBody(map[string]any{"requests": all}), &answer)
	if err == nil && len(answer.Results) != len(all) {
		err = fmt.Errorf("%s answered only %d of %d requests%s", c.client.o.URL, len(answer.Results), len(all), notBelfry)
	}
	return answer.Results, ifMissing(err, &jobs.NotFoundError{Job: name})
}
