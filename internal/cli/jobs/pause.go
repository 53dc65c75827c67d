package jobs

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// PauseCmd is "belfry pause".
type PauseCmd struct {
	cmdutil.JobTargets
	Reason string `placeholder:"TEXT" help:"Reason for the pause, shown by \"belfry show\" and on the job's page."`
	untilFlags
}

func (PauseCmd) Help() string {
	return "The due times of a paused job are skipped, including those that are waiting to start. " +
		"Started runs, their retries, requested runs and backfills continue. " +
		"With --until or --for, the job resumes by itself. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry pause backup --reason 'disk swap'\n    belfry pause backup --until monday\n    belfry pause 'reports/*' --dry-run\n    belfry pause --label team=data"
}

// Run sends the requests.
func (c *PauseCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	until, err := c.end(time.Now())
	if err != nil {
		return err
	}
	ctx, _ = admin.CollectRecalls(ctx) // Act waits for them
	return c.Act(ctx, s, "pause", func(k admin.Backend, j *admin.JobStatus) (cmdutil.JobResult, error) {
		// The request is sent whatever the state says, because a resume may be on its way.
		name, reason := j.Job.Job.Name, c.Reason
		if reason == "" && j.Pause != nil {
			reason = j.Pause.Reason
		}
		sent, err := k.PauseUntil(ctx, name, reason, until)
		s.NoteAll(sent.Warnings)
		r := cmdutil.JobResult{Result: "paused", Stopped: sent.Stopped, Warnings: sent.Warnings, Text: name + " is paused"}
		switch {
		case !until.IsZero():
			r.Until, r.Text = until.UTC(), r.Text+" until "+render.When(until)
		case c.Single():
			r.Text += fmt.Sprintf("; \"belfry resume %s\" resumes it", name)
		case j.Paused && j.Holds.PausedUntil.IsZero():
			r.Result, r.Text = "unchanged", name+" was already paused"
		}
		return r, err
	})
}
