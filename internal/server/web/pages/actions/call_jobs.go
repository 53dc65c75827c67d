package actions

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// adjust returns the function of an action that sends an adjustments.Request.
func adjust(verb adjustments.Verb) func(*call, context.Context, *target) (forms.Report, error) {
	return func(c *call, ctx context.Context, t *target) (forms.Report, error) {
		return c.adjust(ctx, t, verb, c.hold)
	}
}

// adjustRequest returns the request about a job. hold is the name of the hold to begin or end.
func (c *call) adjustRequest(t *target, verb adjustments.Verb, hold string) adjustments.Request {
	h := adjustments.Request{Verb: verb, Job: t.job, Name: hold, Reason: c.reason, Until: c.until, Bulk: c.group != "", SendOptions: c.sending}
	if verb != adjustments.Pause {
		return h
	}
	h.Group = c.group
	switch {
	case t.status.Pause == nil:
	case h.Bulk:
		h.Bulk = !t.hasRequestedPause() // otherwise the reader has ticked the job, to replace its pause
	default:
		h.Reason = cmp.Or(h.Reason, t.status.Pause.Reason)
		changesNothing := h.Reason == t.status.Pause.Reason && h.Until.Equal(t.status.Adjustments.PausedUntil.Truncate(time.Second))
		h.Bulk = changesNothing // a bulk pause keeps who has paused the job, and when
	}
	return h
}

func (c *call) adjust(ctx context.Context, t *target, verb adjustments.Verb, hold string) (forms.Report, error) {
	h := c.adjustRequest(t, verb, hold)
	sent, err := c.to.Adjust(ctx, h)
	if err != nil {
		return forms.Report{}, err
	}
	a := outcome.Adjustment{
		Request: &h, Sent: &sent, Before: &t.status, StateKnown: true, Now: c.clock.Now,
		Clock: func(at time.Time) string { return c.clock.Moment(at).Full },
	}
	expected := a.Outcome()
	if sent.Stopped > 0 {
		expected.Text += ". This stops " + view.Counted(sent.Stopped, "waiting run")
	}
	report := forms.Report{Outcome: expected, Warnings: sent.Warnings}
	if expected.Result != outcome.Done {
		return report, nil
	}
	report.Update = func(ctx context.Context) outcome.Outcome {
		after, _ := c.Reader.Jobs(ctx, jobs.Filter{Names: []string{t.job}}) // after an error, the effect is not known
		a.Now = c.Now()
		if len(after) == 1 && a.HasEffect(&after[0]) {
			return expected
		}
		return outcome.Pending(t.job)
	}
	return report, nil
}

func (c *call) run(ctx context.Context, t *target) (forms.Report, error) {
	sent, err := c.to.Trigger(ctx, t.job, requests.RunOptions{Key: c.seen, SendOptions: c.sending})
	return runReport(c.Reader, &sent), err
}

// runReport follows the request for a run until its scheduler has decided.
func runReport(from admin.Reader, sent *requests.Receipt) forms.Report {
	return forms.Report{Run: sent.Run, Warnings: sent.Warnings, Update: func(ctx context.Context) outcome.Outcome {
		return outcome.Run(sent, findRun(ctx, from, sent.Run))
	}}
}

func (c *call) cancelBacklog(ctx context.Context, t *target) (forms.Report, error) {
	before, _ := c.History.JobRow(ctx, t.job, c.clock.Now) // the request says what is wrong with the job
	sent, err := c.to.CancelBacklog(ctx, t.job, c.sending.Recalls)
	return forms.Report{Warnings: sent.Warnings, Update: func(ctx context.Context) outcome.Outcome {
		after, err := c.History.JobRow(ctx, t.job, c.Now())
		return outcome.CancelBacklog(&sent, err == nil && after.Queued <= before.Queued-sent.Stopped)
	}}, err
}

func (c *call) dismiss(ctx context.Context, t *target) (forms.Report, error) {
	row, err := c.History.JobRow(ctx, t.job, c.clock.Now)
	b := row.Blocked
	report := forms.Report{Outcome: outcome.Dismiss(t.job, b, false)}
	if err != nil || report.Result == outcome.NothingToDo {
		return report, err
	}
	sent, err := c.to.Discard(ctx, runs.Ref{ID: b.LastLost, Job: t.job, Due: b.LastLostDue}, c.sending)
	report.Warnings = sent.Warnings
	report.Update = func(ctx context.Context) outcome.Outcome {
		after, err := c.History.JobRow(ctx, t.job, c.Now())
		dismissed := after.Blocked == nil || after.Blocked.LastLost != b.LastLost
		return outcome.Dismiss(t.job, b, err == nil && dismissed)
	}
	return report, err
}

func (c *call) deleteJob(ctx context.Context, t *target) (forms.Report, error) {
	err := c.to.DeleteJob(ctx, t.job, cmp.Or(c.seen, edits.AnyVersion), c.sending.Recalls)
	if invalid, ok := errors.AsType[*change.InvalidError](err); ok {
		for i := range invalid.Problems {
			invalid.Problems[i].Field = "" // it is a path in another job's definition
		}
	}
	return forms.Report{Outcome: outcome.Outcome{Result: outcome.Done, Text: t.job + " is deleted"}}, err
}

// drain returns the function of the action that drains a worker, or undrains it if wanted is false.
func drain(wanted bool) func(*call, context.Context, *target) (forms.Report, error) {
	return func(c *call, ctx context.Context, t *target) (forms.Report, error) {
		isDrained := func(ctx context.Context) (bool, error) {
			roster, err := c.Reader.Members(ctx, members.Filter{All: true})
			return member.FindDrain(roster.Drained, t.worker) != nil, err
		}
		before, err := isDrained(ctx)
		if err != nil {
			return forms.Report{}, err
		}
		send := c.to.Undrain
		if wanted {
			send = c.to.Drain
		}
		return forms.Report{Update: func(ctx context.Context) outcome.Outcome {
			after, err := isDrained(ctx)
			if err != nil {
				after = before
			}
			return outcome.Drain(t.worker, wanted, before, after)
		}}, send(ctx, t.worker)
	}
}
