package runs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// This file shows the runs of jobs with each, host by host.

// verdictOf returns a run with its children. Its Run is nil if the ledger has no such run or it is a child.
func verdictOf(ctx context.Context, from admin.Inspector, r runs.Ref) (explain.Verdict, error) {
	x, err := from.Explain(ctx, r.Job, explain.Span{From: r.Due, To: r.Due})
	for _, v := range x.Verdicts {
		if v.Run != nil && v.Run.ID == r.ID {
			return v, err
		}
	}
	return explain.Verdict{}, err
}

func noSuchHost(r *ledger.Run, host string) error {
	if len(r.Hosts) == 0 {
		return cmdutil.NotFound("run %s of %s has no hosts; --host is only for jobs that run on every host (each: worker)", render.Short(r.ID), r.Job)
	}
	return cmdutil.NotFound("run %s of %s has no host %q; it has %s", render.Short(r.ID), r.Job, host, ledger.HostList(r.Hosts))
}

// childOn returns the part of r, or of its parent, that is on a host.
func childOn(ctx context.Context, from admin.Reader, r *ledger.Run, host string) (ledger.Run, error) {
	switch {
	case r.Host == host:
		return *r, nil
	case !r.IsChild() && !slices.Contains(r.Hosts, host):
		return ledger.Run{}, noSuchHost(r, host)
	}
	return cmdutil.FindRun(ctx, from, string(run.ChildID(cmp.Or(r.Parent, r.ID), host)))
}

// runsOnHost returns the children on a host of the job whose latest run is given.
func runsOnHost(ctx context.Context, from admin.Reader, latest *ledger.Run, host string) ([]ledger.Run, error) {
	list, err := from.Runs(ctx, runs.Filter{Job: latest.Job, Host: host, Limit: runs.MaxPerJob, Brief: true})
	if err == nil && len(list.Runs) == 0 {
		err = noSuchHost(latest, host)
	}
	return list.Runs, err
}

// hostResult says how a child stands, and why.
func hostResult(c *waits.WaitingRun) string {
	if c.Wait != nil {
		return c.Wait.Text
	}
	last, _ := c.Last()
	return strings.TrimSuffix(fmt.Sprintf("%s: %s", waits.ShownPhase(&c.Run, time.Now()), run.Why(c.Reason, last.Outcome)), ": ")
}

// printHosts prints a line for each child of a run.
func printHosts(s *cmdutil.Session, children []waits.WaitingRun) {
	width := 0
	for i := range children {
		width = max(width, render.TextWidth(children[i].Host))
	}
	for i := range children {
		c := &children[i]
		s.Printf("  host %s  %s  %s\n", render.Pad(c.Host, width), render.Short(c.ID), render.OneLine(hostResult(c)))
	}
}

// showHost prints the output of a child under the name of its host, and its result unless that is a success.
func (p *outputPrinter) showHost(ctx context.Context, from admin.Inspector, c *waits.WaitingRun, attempt int, follow bool) (err error) {
	if p.host, p.at = c.Host, 0; !p.json {
		p.s.Printf("==> %s <==\n", render.OneLine(c.Host))
	}
	switch {
	case len(c.Attempts) == 0:
	case follow:
		c.Wait = nil
		c.Run, err = from.Follow(ctx, runs.RefOf(&c.Run), attempt, p.show)
	case c.LastToWrite() > 0:
		err = from.Output(ctx, runs.OutputRefOf(&c.Run), attempt, p.show)
	}
	if p.midLine {
		p.midLine = false
		p.s.Printf("\n")
	}
	if err == nil && c.State != run.StateSucceeded {
		p.s.NoteAll([]string{render.OneLine(p.host + ": " + hostResult(c))})
	}
	return err
}

// showHosts prints what the children of a run have written so far.
func (p *outputPrinter) showHosts(ctx context.Context, from admin.Inspector, r runs.Ref, attempt int) error {
	v, err := verdictOf(ctx, from, r)
	if err == nil && len(v.Hosts) == 0 {
		return cmdutil.NotFound("the history no longer has the hosts of %s", render.Short(r.ID))
	}
	for i := 0; err == nil && i < len(v.Hosts); i++ {
		err = p.showHost(ctx, from, &v.Hosts[i], attempt, false)
	}
	return err
}

// follow prints the output of a run or of its children until it has ended, and returns it.
func (p *outputPrinter) follow(ctx context.Context, from admin.Inspector, ref runs.Ref, attempt int) (ledger.Run, error) {
	ctx = cmdutil.Following(ctx, p.s)
	j, _ := from.Job(ctx, ref.Job) // the run of a deleted job can be followed too
	for j.Job.Each != "" {
		r, err := from.Run(ctx, string(ref.ID))
		switch {
		case err != nil && !isMissing(err):
			return r, err
		case r.IsParent():
			return p.followHosts(ctx, from, runs.RefOf(&r), attempt)
		case r.IsChild() || r.Ended() || len(r.Attempts) > 0:
			return p.followOne(ctx, from, ref, attempt)
		}
		if err := awaitPoll(ctx); err != nil {
			return r, err
		}
	}
	return p.followOne(ctx, from, ref, attempt)
}

// followOne prints the output of a run that is not a parent until it has ended, and says if some of it is missing.
func (p *outputPrinter) followOne(ctx context.Context, from admin.Inspector, ref runs.Ref, attempt int) (ledger.Run, error) {
	var start output.LogStart
	var end output.LogEnd
	r, err := from.Follow(ctx, ref, attempt, func(o run.Output) error {
		if afterGap := start.Add(&o); afterGap {
			p.s.Note("%s", output.StartExpired)
		}
		end.Add(&o)
		return p.show(o)
	})
	if missing := end.Missing(&r, attempt); missing != "" {
		p.s.Note("%s", missing)
	}
	return r, err
}

// followHosts prints each host when it ends, so that one that hangs hides no other. A host that is
// the only one running is printed as it writes.
func (p *outputPrinter) followHosts(ctx context.Context, from admin.Inspector, ref runs.Ref, attempt int) (ledger.Run, error) {
	shown := map[string]bool{}
	for {
		v, err := verdictOf(ctx, from, ref)
		if err != nil || v.Run == nil {
			return ledger.Run{}, cmp.Or[error](err, &runs.NotFoundError{Prefix: string(ref.ID)})
		}
		left := slices.DeleteFunc(v.Hosts, func(c waits.WaitingRun) bool { return shown[c.Host] || c.State == run.StateWaiting })
		for i := range left {
			if c := &left[i]; c.Ended() || len(left) == 1 && c.State == run.StateStarted {
				shown[c.Host] = true
				if err := p.showHost(ctx, from, c, attempt, true); err != nil {
					return ledger.Run{}, err
				}
			}
		}
		if v.Run.Ended() {
			return *v.Run, nil
		}
		if err := awaitPoll(ctx); err != nil {
			return ledger.Run{}, err
		}
	}
}

func awaitPoll(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-time.After(2 * cmdutil.PollEvery):
	}
	return ctx.Err()
}
