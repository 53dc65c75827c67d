package jobs

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// PauseCmd is "belfry pause".
type PauseCmd struct {
	cmdutil.JobTargets
	Hold   string `placeholder:"NAME" help:"Hold the jobs under this name instead: start nothing, and continue their work afterwards."`
	Reason string `placeholder:"TEXT" help:"Reason for the pause, shown by \"belfry show\" and on the job's page."`
	untilFlags
	WaitForRuns bool `help:"Wait until no command of the jobs is running or can start."`

	needed bool // other jobs need one of the paused ones
}

func (PauseCmd) Help() string {
	return "The due times of a paused job are skipped, including those that are waiting to start. " +
		"Started runs, their retries, requested runs and backfills continue. " +
		"With --hold, nothing starts and nothing is skipped, unless catch_up or a deadline says so. " +
		"With --until or --for, the job resumes by itself. A pattern or a label leaves the pause of a job that is already paused as it is. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry pause backup --reason 'disk swap'\n    belfry pause backup --until monday\n    belfry pause 'reports/*' --dry-run\n    belfry pause --label team=data --hold deploy-4711 --wait-for-runs"
}

// Run sends the requests.
func (c *PauseCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if _, err := c.end(time.Now()); err != nil {
		return err
	}
	verb := "pause"
	if c.Hold != "" {
		verb = "hold"
		if err := adjustments.CheckHoldName(c.Hold); err != nil {
			return err
		}
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	statuses, err := c.Choose(ctx, s, k.Reader, verb)
	if err != nil {
		return err
	}
	until, err := c.end(time.Now()) // --for counts from here, because choosing may have waited for a confirmation
	if err != nil {
		return err
	}
	act := func(j *jobs.JobStatus) (cmdutil.JobResult, error) { return c.pause(ctx, s, k.Writer, j, until) }
	if c.Hold != "" {
		holds := &holdSender{targets: &c.JobTargets, to: k.Writer, request: adjustments.Request{Verb: adjustments.Hold, Name: c.Hold, Reason: c.Reason, Until: until}}
		holds.sendAll(ctx, s, statuses)
		act = func(j *jobs.JobStatus) (cmdutil.JobResult, error) { return c.hold(ctx, s, holds, j.Job.Job.Name) }
	}
	err = c.Each(ctx, s, verb, statuses, act)
	if c.needed {
		noteDependants(ctx, s, k.Reader, statuses)
	}
	if err != nil || c.DryRun || !c.WaitForRuns {
		return err
	}
	return awaitRuns(ctx, s, k.Reader, statuses, stop{verb: verb, hold: c.Hold})
}

func (c *PauseCmd) pause(ctx context.Context, s *cmdutil.Session, to admin.Writer, j *jobs.JobStatus, until time.Time) (cmdutil.JobResult, error) {
	name := j.Job.Job.Name
	h := c.AdjustRequest(adjustments.Pause, name)
	h.Reason, h.Until = c.Reason, until
	if !h.Bulk && j.Pause != nil {
		h.Reason = cmp.Or(c.Reason, j.Pause.Reason)
	}
	if h.Bulk {
		selector, _ := c.Selector(c.Jobs...) // Validate has checked it
		h.Group = selector.Group()
	}
	sent, err := to.Adjust(ctx, h)
	s.NoteAll(sent.Warnings)
	r := adjusted(&c.JobTargets, outcome.Adjustment{Request: &h, Sent: &sent, Before: j}, "paused")
	r.Stopped = sent.Stopped
	c.needed = c.needed || sent.Needed
	switch {
	case sent.Unchanged:
		r.Until = sent.Until
	case !until.IsZero():
		r.Until = until.UTC()
	case c.Single() && r.Result != unchanged:
		r.Text += fmt.Sprintf("; \"belfry resume %s\" resumes it", name)
	}
	return r, err
}

// noteDependants names the jobs whose runs are skipped because the given ones are paused.
func noteDependants(ctx context.Context, s *cmdutil.Session, from admin.Inspector, paused []jobs.JobStatus) {
	var names []string
	for i := range paused {
		names = append(names, paused[i].Job.Job.Name)
	}
	linked, err := scan.AdvisoryRead(ctx, from.Jobs, jobs.Filter{Names: names, WithLinked: true})
	if err != nil {
		s.Note("warning: the pause also skips the runs of dependent jobs, which could not be listed: %v", err)
		return
	}
	if text := outcome.SkippedDependants(jobs.GraphOf(linked), paused); text != "" {
		s.Note("%s", text)
	}
}

func (c *PauseCmd) hold(ctx context.Context, s *cmdutil.Session, holds *holdSender, name string) (cmdutil.JobResult, error) {
	until := holds.request.Until
	sent, err := holds.send(ctx, name)
	s.NoteAll(sent.Warnings)
	r := adjusted(&c.JobTargets, outcome.Adjustment{Request: new(holds.requestFor(name)), Sent: &sent}, "held")
	switch {
	case sent.Unchanged:
		r.Until = sent.Until
	case !until.IsZero():
		r.Until = until.UTC()
	case c.Single():
		r.Text += fmt.Sprintf(`. To end the hold, run "%s"`, jobs.ReleaseCommand(name, c.Hold))
	}
	return r, err
}
