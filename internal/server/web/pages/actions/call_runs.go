package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

var errUnfinished = errors.New("the run has not ended yet")

func (t *target) unfinished() bool { return t.run.ID != "" && !t.run.Ended() }

func (c *call) cancel(ctx context.Context, t *target) (forms.Report, error) {
	if t.run.ID == "" { // only its dead letter is left
		return nothingToDo(outcome.RunName(t.find.ID, t.job) + " has already ended"), nil
	}
	row, _ := c.History.JobRow(ctx, t.job, c.clock.Now) // zero if the job was deleted
	if t.run.Ended() && !row.LostCommands.Has(t.run.ID) {
		return forms.Report{Outcome: outcome.Ended(&t.run, waits.StateWord(t.run.State))}, nil
	}
	sent, err := c.to.Cancel(ctx, t.find, c.sending.Recalls)
	report := forms.Report{Outcome: outcome.Cancel(&t.run, &t.run), Warnings: sent.Warnings}
	if !t.run.Ended() {
		report.Update = func(ctx context.Context) outcome.Outcome {
			return outcome.Cancel(&t.run, cmp.Or(findRun(ctx, c.Reader, t.run.ID), &t.run))
		}
	}
	return report, err
}

// settleAll requeues or discards the dead letters of all targets.
func (c *call) settleAll(ctx context.Context) []*forms.Report {
	reports := make([]*forms.Report, len(c.targets))
	var requests []dead.Request
	var waiting []*forms.Report // one for each request
	for i := range c.targets {
		t := &c.targets[i]
		reports[i] = &forms.Report{}
		switch {
		case t.unfinished():
			reports[i].Outcome = outcome.OfError(t.Name(), errUnfinished)
		case t.letter.Settled():
			*reports[i] = c.closedReport(&t.letter)
		case !c.canSettle(t):
			reports[i].Outcome = outcome.Ended(&t.run, waits.StateWord(t.run.State))
		default:
			requests, waiting = append(requests, dead.Request{Letter: &t.letter}), append(waiting, reports[i])
		}
	}
	if len(requests) == 0 {
		return reports
	}
	err := dead.SendRequests(ctx, c.to, requests, *c.action.settles)
	for i := range requests {
		r := &requests[i]
		r.Err = cmp.Or(r.Err, err)
		if c.action.settles.Discard {
			*waiting[i] = c.discardReport(r)
		} else {
			*waiting[i] = c.requeueReport(r)
		}
	}
	return reports
}

// canSettle reports whether an ended run has failed, or has left out hosts on which it can be requeued.
func (c *call) canSettle(t *target) bool {
	leftOutHosts := t.run.IsParent() && t.run.Reason != "" && !c.action.settles.Discard
	return t.letter.ID != "" || t.run.State == run.StateDead || leftOutHosts
}

// closedReport leads the second person who requeues a run to the new run of the first.
func (c *call) closedReport(l *dead.Letter) forms.Report {
	report := forms.Report{Outcome: outcome.Closed(l)}
	if c.action.repeats {
		report.Run = l.RequeuedAs
	}
	return report
}

// requeueReport follows a requeue or a replay until its scheduler has decided.
func (c *call) requeueReport(r *dead.Request) forms.Report {
	report := forms.Report{Outcome: outcome.Requeue(r), Run: r.Run, Warnings: r.Warnings}
	overtaken := r.Err == nil && r.Run != "" && !c.FirstToSend(string(r.Run))
	if r.Again || overtaken {
		report.Outcome = outcome.About(r.Letter, outcome.NothingToDo, fmt.Sprintf("was already requeued as %.8s", r.Run))
	}
	if report.Result == outcome.Requested {
		report.Update = func(ctx context.Context) outcome.Outcome {
			r.Decided = findRun(ctx, c.Reader, r.Run)
			return outcome.Requeue(r)
		}
	}
	return report
}

func (c *call) discardReport(r *dead.Request) forms.Report {
	report := forms.Report{Outcome: outcome.Discard(r), Warnings: r.Warnings}
	if report.Result != outcome.Requested {
		return report
	}
	report.Update = func(ctx context.Context) outcome.Outcome {
		after, _ := dead.LetterOf(ctx, c.Reader, r.Letter.Ref()) // it is open after an error
		switch {
		case after.Requeued: // somebody's requeue was ahead of this request
			return outcome.Closed(&after)
		case after.Discarded:
			r.Decided = &ledger.Run{}
		}
		return outcome.Discard(r)
	}
	return report
}

// requeueAgain requeues a run even if the reader was told that this has been done before.
func (c *call) requeueAgain(ctx context.Context, t *target) (forms.Report, error) {
	all := []dead.Request{{Letter: &t.letter, Named: true}}
	var err error
	if t.letter.Open() {
		err = dead.SendRequests(ctx, c.to, all, dead.SettleOptions{})
	} else {
		err = dead.RequeueAgain(ctx, c.to, all, requests.RerunOptions{Key: c.seen})
	}
	return c.requeueReport(&all[0]), err
}

func (c *call) replay(ctx context.Context, t *target) (forms.Report, error) {
	if t.then == nil {
		return forms.Report{}, errors.New("the history no longer has its job definition. Requeue it to use the current one")
	}
	o := requests.RerunOptions{Key: c.seen}
	if t.letter.Open() {
		o.Letter = &t.letter.Marks
	}
	sent, err := c.to.Replay(ctx, t.find, *t.then, o)
	return c.requeueReport(&dead.Request{Letter: &t.letter, Settled: dead.Settled{Receipt: sent}}), err
}

func (c *call) rerunDownstream(ctx context.Context, t *target) (forms.Report, error) {
	o := chains.BackfillOptions{From: t.find.Due, To: t.find.Due, Key: c.seen, NeedsOptions: requests.NeedsOptions{Downstream: true}}
	closesLetter := t.letter.ID != "" && t.letter.Open()
	if closesLetter { // it stays open until the scheduler has queued the first person's request
		o.Key, o.KeyIsShared = run.RequeueID(t.find.ID, t.letter.SkippedRequeues), true
	}
	sent, err := c.to.Backfill(ctx, t.job, o)
	report := forms.Report{Outcome: outcome.Chain(sent.DueTimes+len(sent.Downstream), sent.Again), Warnings: sent.Warnings}
	if report.Result != outcome.Requested || !closesLetter {
		return report, err
	}
	report.Update = func(ctx context.Context) outcome.Outcome {
		after, _ := dead.LetterOf(ctx, c.Reader, t.find) // it is open after an error
		if !after.Requeued {
			return outcome.Pending(outcome.RunName(t.find.ID, t.job))
		}
		return outcome.About(&after, outcome.Done, fmt.Sprintf("runs again as %.8s, followed by %s downstream", after.RequeuedAs, view.Counted(len(sent.Downstream), "job")))
	}
	return report, err
}
