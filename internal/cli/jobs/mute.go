package jobs

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// MuteCmd is "belfry mute".
type MuteCmd struct {
	cmdutil.JobTargets
	untilFlags
	Undo bool `help:"End the mute now, whoever set it."`
}

func (MuteCmd) Help() string {
	return "A muted job keeps running, but its notices are recorded instead of sent. If it is still failing when the mute ends, a notice is sent. " +
		"If the job recovers meanwhile, an incident that was opened before the mute, as in PagerDuty, is closed as usual. A pattern or a label does not shorten a mute. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry mute backup --for 2h\n    belfry mute 'reports/*' --until monday\n    belfry mute backup --undo"
}

// Run sends the requests.
func (c *MuteCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	until, err := c.end(time.Now())
	switch {
	case err != nil:
		return err
	case c.Undo && !until.IsZero():
		return cmdutil.UsageError(errors.New("--undo cannot be combined with --until or --for"))
	case c.Undo:
		return c.Act(ctx, s, "unmute", func(k *admin.Backend, j *jobs.JobStatus) (cmdutil.JobResult, error) {
			r, err := c.unmute(ctx, k.Writer, j)
			s.NoteAll(r.Warnings)
			return r, err
		})
	case until.IsZero():
		return cmdutil.UsageError(errors.New("a mute needs an end time; use --for or --until"))
	}
	return c.Act(ctx, s, "mute", func(k *admin.Backend, j *jobs.JobStatus) (cmdutil.JobResult, error) {
		name := j.Job.Job.Name
		h := c.AdjustRequest(adjustments.Mute, name)
		h.Until = until
		sent, err := k.Writer.Adjust(ctx, h)
		s.NoteAll(sent.Warnings)
		r := adjusted(&c.JobTargets, outcome.Adjustment{Request: &h, Sent: &sent}, "muted")
		r.Until = until.UTC()
		if sent.Unchanged {
			r.Until = sent.Until
		}
		return r, err
	})
}

// unmute sends its request whatever the state says, because a mute may be on its way.
func (c *MuteCmd) unmute(ctx context.Context, to admin.Writer, j *jobs.JobStatus) (cmdutil.JobResult, error) {
	name, until := j.Job.Job.Name, j.Adjustments.MutedUntil
	h := c.AdjustRequest(adjustments.Unmute, name)
	sent, err := to.Adjust(ctx, h)
	r := adjusted(&c.JobTargets, outcome.Adjustment{Request: &h, Sent: &sent, Before: j}, "unmuted")
	if r.Result == unchanged {
		r.Result, r.NothingToUndo = "unmuted", c.KnowsState()
		return r, err
	}
	r.Forecast = name + " would be unmuted. Its mute lasts until " + render.When(until)
	return r, err
}
