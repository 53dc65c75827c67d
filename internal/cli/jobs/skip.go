package jobs

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// SkipCmd is "belfry skip".
type SkipCmd struct {
	cmdutil.JobTargets
	Undo bool `help:"Undo the skip, so that the job runs as scheduled."`
}

func (SkipCmd) Help() string {
	return "Skips only the next due time, and prints it. Until that time has passed, repeating the command does not skip another. " +
		"Jobs that depend on that run treat it as skipped by a pause. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry skip backup\n    belfry skip backup --undo\n    belfry skip 'reports/*'"
}

// Run sends the requests.
func (c *SkipCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	verb, act := "skip", c.skip
	if c.Undo {
		verb, act = "unskip", c.unskip
	}
	return c.Act(ctx, s, verb, func(k admin.Backend, j *admin.JobStatus) (cmdutil.JobResult, error) {
		r, err := act(ctx, k, j.Job.Job.Name)
		s.NoteAll(r.Warnings)
		return r, err
	})
}

func (c *SkipCmd) skip(ctx context.Context, k admin.Writer, name string) (cmdutil.JobResult, error) {
	sent, err := k.Adjust(ctx, c.AdjustRequest(admin.AdjustSkip, name))
	text := fmt.Sprintf("%s will skip its run at %s", name, render.When(sent.Skip))
	return cmdutil.JobResult{Result: "skipped", Due: sent.Skip, Warnings: sent.Warnings, Text: text}, err
}

func (c *SkipCmd) unskip(ctx context.Context, k admin.Writer, name string) (cmdutil.JobResult, error) {
	sent, err := k.Adjust(ctx, c.AdjustRequest(admin.AdjustUnskip, name))
	r := cmdutil.JobResult{Result: "unskipped", Due: sent.Skip, Warnings: sent.Warnings}
	if sent.Skip.IsZero() {
		r.NothingToUndo, r.Text = true, name+" has no skip to undo"
		return r, err
	}
	r.Text = fmt.Sprintf("%s will not skip its run at %s", name, render.When(sent.Skip))
	r.Forecast = fmt.Sprintf("%s would not skip its run at %s", name, render.When(sent.Skip))
	return r, err
}
