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
	Reason string `placeholder:"TEXT" help:"Reason for the pause, shown by \"belfry show\" and on the job's page."`
	untilFlags
}

func (PauseCmd) Help() string {
	return "The due times of a paused job are skipped, including those that are waiting to start. " +
		"Started runs, their retries, requested runs and backfills continue. " +
		"With --until or --for, the job resumes by itself. A pattern or a label does not shorten a pause. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry pause backup --reason 'disk swap'\n    belfry pause backup --until monday\n    belfry pause 'reports/*' --dry-run\n    belfry pause --label team=data"
}

// Run sends the requests.
func (c *PauseCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	until, err := c.end(time.Now())
	if err != nil {
		return err
	}
	return c.Act(ctx, s, "pause", func(k admin.Backend, j *admin.JobStatus) (cmdutil.JobResult, error) {
		name := j.Job.Job.Name
		h := c.HoldRequest(admin.HoldPause, name)
		h.Reason, h.Until = c.Reason, until
		h.KeepLonger = !until.IsZero() && !c.Names(name)
		if h.KeepLonger {
			longer, err := c.longerPause(ctx, k, j, until)
			if err != nil {
				return cmdutil.JobResult{}, err
			}
			if longer != nil {
				text := fmt.Sprintf("%s keeps its longer pause (%s)", name, longer.Text(render.When))
				return cmdutil.JobResult{Result: "unchanged", Until: longer.Until, Text: text}, nil
			}
		}
		// The request is sent whatever the state says, because a resume may be on its way.
		replacesReason := h.Reason != "" && c.Names(name)
		if j.Pause != nil && !replacesReason {
			h.Reason = cmp.Or(j.Pause.Reason, h.Reason)
		}
		sent, err := k.Hold(ctx, h)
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

// longerPause returns the pause of j if it lasts beyond until, or else nil. Somebody may have stopped that job
// for a reason that a maintenance window does not end.
func (c *PauseCmd) longerPause(ctx context.Context, from admin.Inspector, j *admin.JobStatus, until time.Time) (*admin.Pause, error) {
	if !c.KnowsState() {
		state, err := c.StatusOf(ctx, from, j.Job.Job.Name)
		if err != nil {
			return nil, err
		}
		j = &state.JobStatus
	}
	if !admin.HoldOf(&j.Job.Job, j.Paused, j.Holds).Outlasts(until) {
		return nil, nil
	}
	return cmp.Or(j.Pause, &admin.Pause{Until: j.Holds.PausedUntil}), nil
}
