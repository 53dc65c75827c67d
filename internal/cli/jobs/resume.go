package jobs

import (
	"context"
	"errors"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// ResumeCmd is "belfry resume".
type ResumeCmd struct {
	cmdutil.JobTargets
	Reason string `placeholder:"TEXT" xor:"what" help:"Only end the pauses that have this reason."`
	Hold   string `placeholder:"NAME" xor:"what" help:"End the hold of this name, and leave pauses as they are."`
}

func (ResumeCmd) Help() string {
	return "If a job is paused in its definition, change the job file instead. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry resume backup\n    belfry resume 'reports/*'\n    belfry resume --label team=data --hold deploy-4711"
}

// Run sends the requests.
func (c *ResumeCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if c.Hold != "" {
		return c.releaseAll(ctx, s)
	}
	return c.Act(ctx, s, "resume", func(k *admin.Backend, j *jobs.JobStatus) (_ cmdutil.JobResult, err error) {
		withState := c.KnowsState()
		if c.Single() {
			*j, withState, err = statusInTime(ctx, k.Reader, c.Jobs[0])
			if err != nil {
				return cmdutil.JobResult{}, err
			}
		}
		// The request is sent whatever the state says, because a pause may be on its way.
		h := c.AdjustRequest(adjustments.Resume, j.Job.Job.Name)
		h.Reason = c.Reason
		sent, err := k.Writer.Adjust(ctx, h)
		s.NoteAll(sent.Warnings)
		r := adjusted(&c.JobTargets, outcome.Adjustment{Request: &h, Sent: &sent, Before: j, StateKnown: withState}, "resumed")
		r.Held, r.Skipped = sent.Held, sent.Skipped
		if !j.Job.Job.Paused {
			r.Until = sent.Until
		}
		if r.Result != unchanged && h.Bulk && c.surprises(j.Pause) {
			s.Note("%s was %s", h.Job, j.Pause.Text(render.When))
		}
		return r, err
	})
}

// surprises reports whether the user may not expect a pattern or a label to end the pause p, which may be nil.
func (c *ResumeCmd) surprises(p *jobs.Pause) bool {
	if p == nil {
		return false
	}
	hasOtherReason := c.Reason == "" && p.Reason != ""
	return hasOtherReason || !p.Until.IsZero()
}

// releaseAll ends the hold of the selected jobs.
func (c *ResumeCmd) releaseAll(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	statuses, err := c.Choose(ctx, s, k.Reader, "resume")
	if err != nil {
		return err
	}
	holds := &holdSender{targets: &c.JobTargets, to: k.Writer, request: adjustments.Request{Verb: adjustments.Release, Name: c.Hold}}
	holds.sendAll(ctx, s, statuses)
	return c.Each(ctx, s, "resume", statuses, func(j *jobs.JobStatus) (cmdutil.JobResult, error) { return c.release(ctx, s, holds, j.Job.Job.Name) })
}

func (c *ResumeCmd) release(ctx context.Context, s *cmdutil.Session, holds *holdSender, name string) (cmdutil.JobResult, error) {
	sent, err := holds.send(ctx, name)
	s.NoteAll(sent.Warnings)
	r := adjusted(&c.JobTargets, outcome.Adjustment{Request: new(holds.requestFor(name)), Sent: &sent}, "released")
	r.Held, r.Waiting, r.Skipped = sent.Held, sent.Waiting, sent.Skipped
	return r, err
}

// statusInTime returns only the definition of a job if its state takes too long to read.
func statusInTime(ctx context.Context, from admin.Inspector, name string) (j jobs.JobStatus, withState bool, err error) {
	found, err := scan.AdvisoryRead(ctx, from.JobStatus, name)
	if !errors.Is(err, scan.ErrAdvisoryTimeout) {
		return found.JobStatus, true, err
	}
	j.Job, err = from.Job(ctx, name)
	return j, false, err
}
