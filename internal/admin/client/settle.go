package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// SettleDead implements admin.Writer.
func (c *Client) SettleDead(ctx context.Context, letters []admin.DeadLetter, o admin.SettleOptions) (all []admin.Settled, err error) {
	for chunk := range slices.Chunk(letters, admin.MaxSettled) {
		settle := c.settleLetters
		if len(chunk) == 1 && chunk[0].Run != nil && o.To == "" { // it may come from admin.LetterOf, without an ID
			settle = c.settleRuns
		}
		results, err := settle(ctx, chunk, o)
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
	return all, nil
}

func (c *Client) settleLetters(ctx context.Context, letters []admin.DeadLetter, o admin.SettleOptions) ([]admin.Settled, error) {
	ids, route := make([]string, len(letters)), routes.RequeueDead
	for i := range letters {
		ids[i] = letters[i].ID
	}
	if o.Discard {
		route = routes.DiscardDead
	}
	var answer struct {
		Asked   []admin.Receipt `json:"asked"`
		Refused []struct {
			Letter string `json:"letter"`
			Reason string `json:"reason"`
			NoJob  bool   `json:"no_job"`
		} `json:"refused"`
	}
	p := post{call: callTo(route).withBody(map[string]any{"letters": ids, "to": o.To, "ignore_needs": o.IgnoreNeeds})}
	p.DryRun = o.DryRun
	if err := c.postOrCheck(ctx, p, &answer); err != nil {
		return nil, err
	}
	results, asked, refused := make([]admin.Settled, len(letters)), answer.Asked, answer.Refused
	for i := range letters { // both lists are in their order
		switch l := &letters[i]; {
		case len(refused) > 0 && refused[0].Letter == l.ID && refused[0].NoJob:
			results[i].Err, refused = &admin.NoJobError{Job: l.Job}, refused[1:]
		case len(refused) > 0 && refused[0].Letter == l.ID:
			results[i].Err, refused = &admin.RerunError{Run: run.ID(l.Name()), Reason: refused[0].Reason}, refused[1:]
		case len(asked) > 0:
			results[i].Receipt, asked = asked[0], asked[1:]
		default:
			return nil, fmt.Errorf("%s answered only %d of %d requests%s", c.o.URL, i, len(letters), notBelfry)
		}
	}
	return results, nil
}

// settleRuns sends a request for the run of each letter.
func (c *Client) settleRuns(ctx context.Context, letters []admin.DeadLetter, o admin.SettleOptions) ([]admin.Settled, error) {
	results := make([]admin.Settled, len(letters))
	for i := range letters {
		r := &results[i]
		r.Receipt, r.Err = c.settleRun(ctx, &letters[i], o)
		if r.Err != nil && !admin.ConcernsOneLetter(r.Err) {
			return nil, r.Err
		}
	}
	return results, nil
}

func (c *Client) settleRun(ctx context.Context, l *admin.DeadLetter, o admin.SettleOptions) (admin.Receipt, error) {
	sending := admin.SendOptions{DryRun: o.DryRun}
	if o.Discard {
		return c.Discard(ctx, l.Ref(), sending)
	}
	if !l.Open() {
		return admin.Receipt{}, &admin.SettledError{Letter: l}
	}
	var bulk struct {
		Asked []admin.Receipt `json:"asked"`
	}
	body := struct {
		Runs        []run.ID `json:"runs"`
		IgnoreNeeds bool     `json:"ignore_needs,omitzero"`
	}{[]run.ID{l.Run.ID}, o.IgnoreNeeds}
	if err := c.postOrCheck(ctx, post{call: callTo(routes.RequeueDead).withBody(body), SendOptions: sending}, &bulk); err != nil {
		return admin.Receipt{}, ifNotRepeated(err, routes.RequeueDead, l.Run.ID)
	}
	if len(bulk.Asked) == 0 {
		return admin.Receipt{}, &admin.NoJobError{Job: l.Run.Job}
	}
	return bulk.Asked[0], nil
}
