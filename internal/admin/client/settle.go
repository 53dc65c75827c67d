package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// SettleDead asks the server to requeue or discard dead letters, a thousand in
// each request, and returns a result for each letter.
func (c Writer) SettleDead(ctx context.Context, letters []dead.Letter, o dead.SettleOptions) (all []dead.Settled, err error) {
	for chunk := range slices.Chunk(letters, dead.MaxSettled) {
		settle := c.settleLetters
		if len(chunk) == 1 && chunk[0].Run != nil && o.To == "" { // it may come from dead.LetterOf, without an ID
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

// settleLetters requeues or discards letters by their IDs in one request. The server answers with one list of
// receipts and one of refusals, which it merges back into the order of the letters.
func (c Writer) settleLetters(ctx context.Context, letters []dead.Letter, o dead.SettleOptions) ([]dead.Settled, error) {
	ids, route := make([]string, len(letters)), routes.RequeueDead
	for i := range letters {
		ids[i] = letters[i].ID
	}
	if o.Discard {
		route = routes.DiscardDead
	}
	var answer struct {
		Asked   []requests.Receipt `json:"asked"`
		Refused []struct {
			Letter string `json:"letter"`
			Reason string `json:"reason"`
			NoJob  bool   `json:"no_job"`
		} `json:"refused"`
	}
	p := post{call: callTo(route).withBody(map[string]any{"letters": ids, "to": o.To, "ignore_needs": o.IgnoreNeeds})}
	p.options.DryRun = o.DryRun
	if err := c.postOrCheck(ctx, p, &answer); err != nil {
		return nil, err
	}
	results, asked, refused := make([]dead.Settled, len(letters)), answer.Asked, answer.Refused
	for i := range letters { // both lists are in their order
		switch l := &letters[i]; {
		case len(refused) > 0 && refused[0].Letter == l.ID && refused[0].NoJob:
			results[i].Err, refused = &jobs.NotFoundError{Job: l.Job}, refused[1:]
		case len(refused) > 0 && refused[0].Letter == l.ID:
			results[i].Err, refused = &runs.RerunError{Run: run.ID(l.Name()), Reason: refused[0].Reason}, refused[1:]
		case len(asked) > 0:
			results[i].Receipt, asked = asked[0], asked[1:]
		default:
			return nil, fmt.Errorf("%s answered only %d of %d requests%s", c.client.o.URL, i, len(letters), notBelfry)
		}
	}
	return results, nil
}

// settleRuns requeues or discards each letter by the ID of its run, with a request of its own. A run that has
// just failed may have no letter ID yet. An error about one letter goes into its result.
func (c Writer) settleRuns(ctx context.Context, letters []dead.Letter, o dead.SettleOptions) ([]dead.Settled, error) {
	results := make([]dead.Settled, len(letters))
	for i := range letters {
		r := &results[i]
		r.Receipt, r.Err = c.settleRun(ctx, &letters[i], o)
		if r.Err != nil && !dead.ConcernsOneLetter(r.Err) {
			return nil, r.Err
		}
	}
	return results, nil
}

// settleRun discards the run of a letter, or requeues it if the letter is still
// open. A deleted job gives a *jobs.NotFoundError.
func (c Writer) settleRun(ctx context.Context, l *dead.Letter, o dead.SettleOptions) (requests.Receipt, error) {
	sending := requests.SendOptions{DryRun: o.DryRun}
	if o.Discard {
		return c.Discard(ctx, l.Ref(), sending)
	}
	if !l.Open() {
		return requests.Receipt{}, &dead.SettledError{Letter: l}
	}
	var bulk struct {
		Asked []requests.Receipt `json:"asked"`
	}
	body := struct {
		Runs        []run.ID `json:"runs"`
		IgnoreNeeds bool     `json:"ignore_needs,omitzero"`
	}{[]run.ID{l.Run.ID}, o.IgnoreNeeds}
	if err := c.postOrCheck(ctx, post{call: callTo(routes.RequeueDead).withBody(body), options: sending}, &bulk); err != nil {
		return requests.Receipt{}, ifNotRepeated(err, l.Run.ID)
	}
	if len(bulk.Asked) == 0 {
		return requests.Receipt{}, &jobs.NotFoundError{Job: l.Run.Job}
	}
	return bulk.Asked[0], nil
}
