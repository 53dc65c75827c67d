package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ChainCmd is "belfry chain".
type ChainCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	ID     string `arg:"" name:"chain" help:"ID of the chain, or its first characters."`
	Follow bool   `short:"f" help:"Show each step until the chain has ended; the exit code is 5 unless it succeeds."`
	rawFlag
}

func (ChainCmd) Help() string {
	return "\"belfry run --downstream\", \"belfry backfill\" and \"belfry repair\" print the ID of their chain. " +
		"\"belfry cancel\" with that ID cancels all its steps. See docs/jobs/chains.md.\n\n" +
		"Examples:\n\n    belfry chain 7c0e41d2\n    belfry chain 7c0e41d2 --follow"
}

// Run prints the steps of a chain, or follows them.
func (c *ChainCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if c.Follow {
		return watchChain(ctx, k, c.ID, outputPrinter{s: s, json: c.Output == "json", raw: c.Raw}, time.Local)
	}
	status, err := k.Reader.Chain(ctx, c.ID)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(status)
	}
	t := render.NewTable("JOB", "STATE", "PROGRESS…")
	for i := range status.Steps {
		step := &status.Steps[i]
		t.Add(step.Job, render.Wording{Piped: step.State, Shown: step.State.Words()}, step.Text())
	}
	defer s.Note("%s", chainLine(&status))
	return s.Table(t, "the chain has no steps")
}

func chainLine(status *chain.Status) string {
	return fmt.Sprintf("chain %.8s: %s, %s", status.ID, status.State, status.Progress())
}

// blockedFor is how long a chain with blocked runs must stand still before it counts as over. The
// result that releases them may be on its way from another shard.
const blockedFor = 3 * time.Second

// chainWatcher shows the runs of a chain, each once.
type chainWatcher struct {
	from  admin.Inspector
	out   outputPrinter
	zone  *time.Location
	shown map[run.ID]bool
}

// watchChain shows the steps of a chain until it is over, and returns its result as an error. zone is the one
// in which the command has printed its other times.
func watchChain(ctx context.Context, from *admin.Backend, id string, out outputPrinter, zone *time.Location) error {
	w, s := chainWatcher{from.Reader, out, zone, map[run.ID]bool{}}, out.s
	ctx = cmdutil.Following(ctx, s)
	defer func() {
		if ctx.Err() != nil {
			s.Note(`the chain is still running. Follow it with "belfry chain %.8[1]s --follow", or stop it with "belfry cancel %.8[1]s"`, id)
		}
	}()
	line, changed := "", time.Now()
	for {
		asked := time.Now()
		status, err := from.Reader.Chain(ctx, id)
		if err != nil {
			return err
		}
		took := time.Since(asked)
		if now := chainLine(&status); now != line {
			line, changed = now, time.Now()
		}
		if err := w.show(ctx, &status); err != nil {
			return err
		}
		if status.Over() && (status.Runs[chain.Blocked] == 0 || asked.Sub(changed) > blockedFor) {
			return chainResult(ctx, s, from, &status)
		}
		s.Progress.Step(fmt.Sprintf("chain %.8s", status.ID), status.Done(), status.Total)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(max(cmdutil.PollEvery, 2*took, min(time.Since(changed)/10, silence))):
		}
	}
}

// show prints the runs that have ended. Of requested runs it prints the output, one run after the other.
func (w *chainWatcher) show(ctx context.Context, status *chain.Status) error {
	for i := range status.Steps {
		step := &status.Steps[i]
		for _, r := range step.Latest {
			switch {
			case w.shown[r.ID]:
			case r.Started && status.Kind == chain.Run:
				w.out.s.Note("%s has started (run %s)", step.Job, render.Short(r.ID))
				out := w.out
				end, err := out.follow(ctx, w.from, runs.Ref{ID: r.ID, Job: step.Job, Due: r.Due, Cluster: r.Cluster}, 0)
				if err != nil {
					return err
				}
				w.shown[r.ID] = true
				w.out.s.Note("%s", fate(w.out.s, &end))
			case !r.State.Unfinished():
				w.shown[r.ID] = true
				w.out.s.Note("run %s of %s, due %s: %s", render.Short(r.ID), step.Job, render.WhenIn(r.Due, w.zone), r.State.Words())
			}
		}
	}
	return nil
}

func chainResult(ctx context.Context, s *cmdutil.Session, k *admin.Backend, status *chain.Status) error {
	if status.State == chain.Succeeded {
		s.Note("%s", chainLine(status))
		return nil
	}
	for i := range status.Steps {
		if step := &status.Steps[i]; step.State != chain.Succeeded && step.State != chain.NotNeeded {
			s.Note("%s: %s", step.Job, step.Text())
		}
	}
	text := chainLine(status)
	if failed := status.Failed(); len(failed) > 0 {
		o := chains.Options{Kind: chain.Repair, Jobs: failed}
		o.DryRun = true
		if plan, err := k.Writer.StartChain(ctx, o); err == nil && len(plan.Parts) > 0 {
			text += fmt.Sprintf(`. Fix the cause, then run "belfry repair %s" to retry and continue`, strings.Join(failed, " "))
		} else {
			s.NoteAll(plan.Warnings)
		}
	}
	return cmdutil.WithExitCode(cmdutil.ExitRunFailed, errors.New(text))
}

// changeChain pauses, resumes or cancels all steps of a chain.
func changeChain(ctx context.Context, s *cmdutil.Session, to admin.Starter, id string, step chains.BackfillStep, said string) error {
	status, err := to.ChangeChain(ctx, id, step)
	if err != nil {
		return err
	}
	if status.Over() && status.Done() == status.Total {
		said = "has already ended: " + string(status.State)
	}
	var names []string
	for i := range status.Steps {
		names = append(names, status.Steps[i].Job)
	}
	s.Printf("chain %s of %s %s\n", status.ID, strings.Join(names, ", "), said)
	return nil
}
