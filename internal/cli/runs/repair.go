package runs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// RepairCmd is "belfry repair".
type RepairCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	chainJobs
	Since         string `placeholder:"TIME" help:"Leave out earlier due times: 2026-11-01, \"2026-11-01 06:00\" or yesterday in the job's time zone, or \"6h ago\"."`
	ExcludePaused bool   `help:"Leave out the due times that a pause has skipped."`
	IncludeMissed bool   `help:"Also run what the first jobs of the pipeline skipped, for example during an outage."`
	Parallel      int    `default:"1" help:"How many runs of each job may be unfinished at a time, at most 20. With 1, due times run in order."`
	Follow        bool   `short:"f" help:"Show each run as it ends; the exit code is 5 unless all succeed."`
}

func (RepairCmd) Help() string {
	return "Repeats the failed runs of a job, and then the runs of dependent jobs that they blocked or caused to be skipped. " +
		"For jobs with dependencies, it also reruns what was skipped because of a pause, a deadline or a limit. " +
		"What has succeeded or is in progress does not run again, so you can repeat the command.\n\n" +
		"If the job is itself blocked, the repair begins with the failed or skipped runs that it waits for. " +
		"On a terminal, it asks for confirmation if there are more than 20 runs, or any that were skipped during a pause. See docs/jobs/chains.md.\n\n" +
		cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry repair extract\n    belfry repair extract --since yesterday --dry-run\n    belfry repair report --follow\n    belfry repair 'extract/*'"
}

// Run shows and requests the repair.
func (c *RepairCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if err := c.resolve(ctx, s, k.Reader, "repair", false); err != nil {
		return err
	}
	zone, err := zoneOfJob(ctx, k.Reader, c.Jobs[0])
	if errors.As(err, new(*jobs.NotFoundError)) && c.Since == "" { // a server's history may lack a new job; the request checks it
		zone, err = time.UTC, nil
	}
	if err != nil {
		return err
	}
	o := chains.Options{Kind: chain.Repair, Jobs: c.Jobs, ExcludePaused: c.ExcludePaused, IncludeMissed: c.IncludeMissed}
	o.Parallel, o.DryRun = c.Parallel, c.DryRun
	if c.Since != "" {
		since, err := periods.ParseLimit(c.Since, zone, time.Now())
		if err != nil {
			return cmdutil.UsageError(fmt.Errorf("--since: %w", err))
		}
		o.From = since.First
	}
	if err := c.approve(ctx, s, k, o, zone); err != nil {
		return err
	}
	plan, err := k.Writer.StartChain(ctx, o)
	if err != nil {
		return err
	}
	if err := c.print(s, &plan, zone); err != nil || !c.Follow || plan.Chain == "" {
		return err
	}
	return watchChain(ctx, k, plan.Chain, outputPrinter{s: s, json: c.Output == "json"}, zone)
}

// approve asks before a large repair, and before one that runs what a pause may have called off.
func (c *RepairCmd) approve(ctx context.Context, s *cmdutil.Session, k *admin.Backend, o chains.Options, zone *time.Location) error {
	if c.Yes || c.DryRun || !s.TypedAtPrompt() {
		return nil
	}
	o.DryRun = true
	plan, err := k.Writer.StartChain(ctx, o)
	asks := plan.Total() > cmdutil.MaxUnconfirmed || plan.IncludesPaused
	if err != nil || !asks {
		return err
	}
	for _, part := range plan.Parts {
		s.Note("would run %s of %s, from %s", cmdutil.Counted(part.DueTimes, "due time"), part.Job, render.WhenIn(part.First[0], zone))
	}
	s.NoteAll(plan.Warnings)
	if ok, err := s.Confirm(ctx, "Continue?", false); ok || err != nil {
		return err
	}
	return errors.New("nothing was done")
}

func (c *RepairCmd) print(s *cmdutil.Session, plan *chains.Plan, zone *time.Location) error {
	if c.Output == "json" {
		return s.PrintJSON(plan)
	}
	t := render.NewTable("JOB", "DUE", "PARAMETERS…")
	for _, part := range plan.Parts {
		for _, at := range part.First {
			t.Add(part.Job, render.WhenIn(at, zone), phrase.Pairs(part.Params))
		}
		if more := part.DueTimes - len(part.First); more > 0 {
			t.Add(part.Job, fmt.Sprintf("and %d more", more), "")
		}
	}
	err := s.Table(t, "there is nothing to repair")
	s.NoteAll(plan.Warnings)
	if plan.Chain != "" {
		s.Note(`repeating %s as chain %s; "belfry chain %.8[2]s" shows its progress`, cmdutil.Counted(plan.Total(), "run"), plan.Chain)
	} else if len(plan.Parts) > 0 {
		s.Note("would repeat %s", cmdutil.Counted(plan.Total(), "run"))
	}
	return err
}

// zoneOfJob returns the zone in which people write the times of a job.
func zoneOfJob(ctx context.Context, from admin.Reader, name string) (*time.Location, error) {
	j, err := from.Job(ctx, name)
	if err != nil {
		return nil, err
	}
	return jobs.Zone(ctx, from, &j.Job)
}
