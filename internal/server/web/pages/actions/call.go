package actions

import (
	"context"
	"errors"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// call is a confirmed form while its requests are sent.
type call struct {
	*site.Env
	*form
	to      admin.Writer
	clock   view.Clock
	sending requests.SendOptions
}

func (s Pages) newCall(rd site.Reader, f *form) *call {
	c := &call{Env: s.Env, form: f, to: s.WriterOf(rd), clock: rd.Clock, sending: requests.SendOptions{Recalls: &recalls.Set{}}}
	if len(f.targets) > 1 && f.action.Noun == "job" {
		c.sending.Batch = scan.NewBatch()
	}
	return c
}

// send returns a report for each target, and continues after errors. If all requests were refused
// because of an input of the form, it returns that mistake.
func (c *call) send(ctx context.Context) (reports []*forms.Report, mistake error) {
	if c.action.settles != nil {
		return c.settleAll(ctx), nil
	}
	mistakes := 0
	for i := range c.targets {
		t := &c.targets[i]
		report, err := c.sendOne(ctx, t)
		if err != nil {
			report = forms.Report{Outcome: outcome.OfError(t.Name(), err)}
		}
		if forms.MistakesOf(err, formFields()...) != nil {
			mistake = err
			mistakes++
		}
		reports = append(reports, &report)
	}
	if mistakes == len(reports) {
		return nil, mistake
	}
	reports[0].Warnings = append(reports[0].Warnings, c.sending.Recalls.Warnings(ctx)...)
	return reports, nil
}

func (c *call) sendOne(ctx context.Context, t *target) (forms.Report, error) {
	switch {
	case c.leftOut[t.value()] && len(c.holdsToEnd(t)) == 0:
		return leftOutReport(t, c.clock), nil
	case c.action.Noun == "run" && t.find.ID == "":
		return forms.Report{}, errors.New("this dead letter has no run")
	case c.action.repeats && t.unfinished():
		return forms.Report{}, errUnfinished
	}
	return c.action.do(c, ctx, t)
}

// findRun returns a run once the history has it, and otherwise nil.
func findRun(ctx context.Context, from admin.Reader, id run.ID) *ledger.Run {
	r, err := from.Run(ctx, string(id))
	if err != nil {
		return nil
	}
	return &r
}
