package jobs

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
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
	return c.Act(ctx, s, verb, func(k *admin.Backend, j *jobs.JobStatus) (cmdutil.JobResult, error) {
		r, err := act(ctx, k.Writer, j)
		s.NoteAll(r.Warnings)
		return r, err
	})
}

func (c *SkipCmd) skip(ctx context.Context, k admin.Writer, j *jobs.JobStatus) (cmdutil.JobResult, error) {
	h := c.AdjustRequest(adjustments.Skip, j.Job.Job.Name)
	sent, err := k.Adjust(ctx, h)
	r := adjusted(&c.JobTargets, outcome.Adjustment{Request: &h, Sent: &sent, Before: j}, "skipped")
	r.Result, r.Due = "skipped", sent.Skip // also if it was requested before, because programs rely on it
	return r, err
}

func (c *SkipCmd) unskip(ctx context.Context, k admin.Writer, j *jobs.JobStatus) (cmdutil.JobResult, error) {
	h := c.AdjustRequest(adjustments.Unskip, j.Job.Job.Name)
	sent, err := k.Adjust(ctx, h)
	r := adjusted(&c.JobTargets, outcome.Adjustment{Request: &h, Sent: &sent}, "unskipped")
	if r.Result == unchanged {
		r.Result, r.NothingToUndo = "unskipped", true
		return r, err
	}
	r.Due, r.Forecast = sent.Skip, fmt.Sprintf("%s would not skip its run at %s", h.Job, render.When(sent.Skip))
	return r, err
}
