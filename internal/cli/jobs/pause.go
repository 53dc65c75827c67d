package jobs

import (
	"cmp"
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
	Hold   string `placeholder:"NAME" help:"Hold the jobs under this name instead: start nothing, and continue their work afterwards."`
	Reason string `placeholder:"TEXT" help:"Reason for the pause, shown by \"belfry show\" and on the job's page."`
	untilFlags
	WaitForRuns bool `help:"Wait until no command of the jobs is running or can start."`
}

func (PauseCmd) Help() string {
	return "The due times of a paused job are skipped, including those that are waiting to start. " +
		"Started runs, their retries, requested runs and backfills continue. " +
		"With --hold, nothing starts and nothing is skipped, unless catch_up or a deadline says so. " +
		"With --until or --for, the job resumes by itself. A pattern or a label does not shorten a pause, and keeps its reason. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry pause backup --reason 'disk swap'\n    belfry pause backup --until monday\n    belfry pause 'reports/*' --dry-run\n    belfry pause --label team=data --hold deploy-4711 --wait-for-runs"
}

// Run sends the requests.
func (c *PauseCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	until, err := c.end(time.Now())
	if err != nil {
		return err
	}
	verb, send := "pause", c.pause
	if c.Hold != "" {
		verb, send = "hold", c.hold
		if err := admin.CheckHoldName(c.Hold); err != nil {
			return err
		}
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	jobs, err := c.Choose(ctx, s, k, verb)
	if err != nil {
		return err
	}
	err = c.Each(ctx, s, verb, jobs, func(j *admin.JobStatus) (cmdutil.JobResult, error) { return send(ctx, s, k, j, until) })
	if err != nil || c.DryRun || !c.WaitForRuns {
		return err
	}
	return awaitRuns(ctx, s, k, jobs, stop{verb: verb, hold: c.Hold})
}

func (c *PauseCmd) pause(ctx context.Context, s *cmdutil.Session, to admin.Writer, j *admin.JobStatus, until time.Time) (cmdutil.JobResult, error) {
	name := j.Job.Job.Name
	h := c.AdjustRequest(admin.AdjustPause, name)
	h.Reason, h.Until = c.Reason, until
	if !h.Bulk && j.Pause != nil {
		h.Reason = cmp.Or(c.Reason, j.Pause.Reason)
	}
	sent, err := to.Adjust(ctx, h)
	s.NoteAll(sent.Warnings)
	r := cmdutil.JobResult{Result: "paused", Stopped: sent.Stopped, Warnings: sent.Warnings, Text: name + " is paused"}
	wasPaused := j.Paused && j.Adjustments.PausedUntil.IsZero()
	switch {
	case sent.Unchanged && !until.IsZero():
		own := cmp.Or(j.Pause, &admin.Pause{Until: sent.Until})
		r.Result, r.Until, r.Text = "unchanged", sent.Until, fmt.Sprintf("%s keeps its longer pause (%s)", name, own.Text(render.When))
	case !until.IsZero():
		r.Until, r.Text = until.UTC(), r.Text+" until "+render.When(until)
	case sent.Unchanged, wasPaused:
		r.Result, r.Text = "unchanged", name+" was already paused"
	case c.Single():
		r.Text += fmt.Sprintf("; \"belfry resume %s\" resumes it", name)
	}
	return r, err
}

func (c *PauseCmd) hold(ctx context.Context, s *cmdutil.Session, to admin.Writer, j *admin.JobStatus, until time.Time) (cmdutil.JobResult, error) {
	h := c.AdjustRequest(admin.AdjustHold, j.Job.Job.Name)
	h.Name, h.Reason, h.Until = c.Hold, c.Reason, until
	sent, err := to.Adjust(ctx, h)
	s.NoteAll(sent.Warnings)
	r := cmdutil.JobResult{Result: "held", Until: until.UTC(), Warnings: sent.Warnings, Text: h.Job + " is held for " + h.Name}
	switch {
	case sent.Unchanged:
		r.Result, r.Until, r.Text = "unchanged", sent.Until, h.Job+" keeps its longer hold "+h.Name
	case !until.IsZero():
		r.Text += " until " + render.When(until)
	case c.Single():
		r.Text += fmt.Sprintf(`. To end the hold, run "%s"`, admin.ReleaseCommand(h.Job, h.Name))
	}
	return r, err
}
