package jobs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
	return c.Act(ctx, s, "resume", func(k admin.Backend, j *admin.JobStatus) (_ cmdutil.JobResult, err error) {
		withState := c.KnowsState()
		if c.Single() {
			*j, withState, err = statusInTime(ctx, k, c.Jobs[0])
			if err != nil {
				return cmdutil.JobResult{}, err
			}
		}
		// The request is sent whatever the state says, because a pause may be on its way.
		h := c.AdjustRequest(admin.AdjustResume, j.Job.Job.Name)
		h.Reason = c.Reason
		sent, err := k.Adjust(ctx, h)
		s.NoteAll(sent.Warnings)
		r := cmdutil.JobResult{Result: "unchanged", Until: sent.Until, Warnings: sent.Warnings, Held: sent.Held, Skipped: sent.Skipped}
		def := &j.Job.Job
		switch {
		case def.Paused:
			r.Until, r.Text = time.Time{}, fmt.Sprintf("%s stays paused, because it is paused in its definition (%s)", def.Name, render.OrDash(def.Source))
		case withState && !j.Paused && c.Reason == "":
			r.Text = def.Name + " was not paused"
		case sent.Unchanged && j.Paused:
			r.Text = fmt.Sprintf("%s stays paused (%s)", def.Name, j.Pause.Text(render.When))
		case sent.Unchanged && c.Reason != "":
			r.Text = def.Name + " has no pause with this reason"
		case !sent.Until.IsZero():
			r.Text = def.Name + " stays paused until " + render.When(sent.Until) + ", as it was before"
		default:
			r.Result, r.Text = "resumed", def.Name+" is resumed"
			if h.Bulk && c.Reason == "" && j.Pause != nil && j.Pause.Reason != "" {
				s.Note("%s was %s", def.Name, j.Pause.Text(render.When))
			}
		}
		return r, err
	})
}

// releaseAll ends the hold of the selected jobs.
func (c *ResumeCmd) releaseAll(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	jobs, err := c.Choose(ctx, s, k, "resume")
	if err != nil {
		return err
	}
	holds := &holdSender{targets: &c.JobTargets, to: k, request: admin.AdjustRequest{Verb: admin.AdjustRelease, Name: c.Hold}}
	holds.sendAll(ctx, s, jobs)
	return c.Each(ctx, s, "resume", jobs, func(j *admin.JobStatus) (cmdutil.JobResult, error) { return c.release(ctx, s, holds, j.Job.Job.Name) })
}

func (c *ResumeCmd) release(ctx context.Context, s *cmdutil.Session, holds *holdSender, name string) (cmdutil.JobResult, error) {
	sent, err := holds.send(ctx, name)
	s.NoteAll(sent.Warnings)
	r := cmdutil.JobResult{Result: "released", Warnings: sent.Warnings, Held: sent.Held, Waiting: sent.Waiting, Skipped: sent.Skipped}
	r.Text = name + " is no longer held for " + c.Hold
	switch {
	case sent.Unchanged:
		r.Result, r.Text = "unchanged", name+" was not held for "+c.Hold
	case len(sent.Held) > 0, sent.Waiting == 0:
	case sent.Waiting == 1:
		r.Text += ". 1 waiting run continues now"
	default:
		r.Text += fmt.Sprintf(". %d waiting runs continue now", sent.Waiting)
	}
	return r, err
}

// statusInTime returns only the definition of a job if its state takes too long to read.
func statusInTime(ctx context.Context, from admin.Inspector, name string) (j admin.JobStatus, withState bool, err error) {
	found, err := admin.AdvisoryRead(ctx, from.JobStatus, name)
	if !errors.Is(err, admin.ErrAdvisoryTimeout) {
		return found.JobStatus, true, err
	}
	j.Job, err = from.Job(ctx, name)
	return j, false, err
}
