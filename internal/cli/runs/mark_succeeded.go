package runs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// MarkSucceededCmd is "belfry mark-succeeded".
type MarkSucceededCmd struct {
	cmdutil.BackendFlags
	ID     string            `arg:"" name:"run" help:"ID of the run, or its first characters."`
	Output map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Give a value to an output that the job declares; can be repeated."`
}

func (MarkSucceededCmd) Help() string {
	return "Use it after you have done the work of a failed or skipped run by hand. Runs that are waiting for it then start. Runs that were already skipped do not. " +
		"The run keeps its state, and \"belfry explain\" and the audit log show who marked it. Its dead letter is closed. " +
		"Dependent jobs get the outputs that the run has written; if the job declares more outputs, supply them with --output, or those jobs stay blocked.\n\n" +
		"Examples:\n\n    belfry mark-succeeded 3f2a9c1e\n    belfry mark-succeeded 3f2a9c1e --output rows=0"
}

// Run sends the request and waits for the shard's decision.
func (c *MarkSucceededCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	r, err := cmdutil.FindRun(ctx, k.Reader, c.ID)
	if r.IsChild() {
		s.Note("%s is the part of run %s on %s; the mark is for all hosts", render.Short(r.ID), render.Short(r.Parent), r.Host)
		r, err = cmdutil.FindRun(ctx, k.Reader, string(r.Parent))
	}
	if err != nil {
		return err
	}
	sent, err := k.Writer.MarkSucceeded(ctx, runs.RefOf(&r), c.Output)
	if err != nil {
		return err
	}
	defer s.NoteAll(sent.Warnings)
	marked := false
	err = cmdutil.Poll(ctx, decisionWait, func() (bool, error) {
		now, err := runs.Find(ctx, k.Reader, runs.RefOf(&r))
		marked = now.Marked != nil && (r.Marked == nil || !now.Marked.At.Equal(r.Marked.At))
		return marked, err
	})
	s.Printf("%s\n", outcome.Mark(runs.RefOf(&r), marked).Text)
	return err
}
