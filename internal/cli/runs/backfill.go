package runs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// BackfillCmd is "belfry backfill".
type BackfillCmd struct {
	Start  backfillStartCmd  `cmd:"" default:"withargs" help:"Run a job for a period in the past."`
	List   backfillListCmd   `cmd:"" help:"List the backfills in progress."`
	Pause  backfillPauseCmd  `cmd:"" help:"Pause a backfill."`
	Resume backfillResumeCmd `cmd:"" help:"Resume a backfill."`
	Cancel backfillCancelCmd `cmd:"" help:"Cancel a backfill."`
}

func (BackfillCmd) Help() string {
	return "The word start can be left out. \"belfry help backfill start\" says more about its flags:\n\n" +
		"    --from TIME              the start of the period (included)\n" +
		"    --to TIME                the end of the period (included)\n" +
		"    --label KEY=VALUE        select the jobs with this label\n" +
		"    --only-missed            leave out what has succeeded or is in progress\n" +
		"    --downstream             also backfill the jobs that depend on the named ones\n" +
		"    --ignore-needs           do not wait for other jobs\n" +
		"    --param NAME=VALUE       set a parameter\n" +
		"    --parallel N             how many runs of each job at a time (default 4)\n" +
		"    --dry-run                only show what would run\n" +
		"    --follow                 wait for the result\n\n" + backfillStartCmd{}.Help()
}

type backfillStartCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	chainJobs
	From       string `required:"" placeholder:"TIME" help:"The first day or time: 2026-11-01, \"2026-11-01 06:00\" or yesterday in the job's time zone, \"6h ago\", or 2026-11-01T06:00:00Z."`
	To         string `required:"" placeholder:"TIME" help:"The last day or time, which is included, or now."`
	OnlyMissed bool   `name:"only-missed" help:"Leave out due times that have a successful or unfinished run."`
	Parallel   int    `default:"4" help:"How many runs may be unfinished at a time, at most 20."`
	Follow     bool   `short:"f" help:"Show each run as it ends; the exit code is 5 unless all succeed."`

	IncludeUnknown  bool `help:"With --only-missed, also include runs whose results are unknown, as after 'belfry restore' or the deletion of a job. They may run a second time."`
	CurrentSchedule bool `help:"Use the current schedule, instead of the schedules that the job had in the period."`
	paramFlag
	needsFlags
}

func (backfillStartCmd) Help() string {
	return "Runs the due times of a past period, except those that calendars and blackouts exclude. " +
		"Regular scheduled runs go first. See docs/jobs/backfill.md.\n\n" + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry backfill reports/hourly --from 2026-01-01 --to 2026-01-31 --dry-run\n" +
		"    belfry backfill start reports/hourly --from 2026-01-01 --to 2026-01-31 --only-missed --parallel 8\n" +
		"    belfry backfill 'extract/*' --from yesterday --to yesterday\n" +
		"    belfry backfill orders customers --from yesterday --to now --downstream --follow"
}

// maxShown limits how many due times of a backfill are printed.
const maxShown = 10

// Run requests the backfill, or shows what it would run.
func (c *backfillStartCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.OpenWithHistory(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if err := c.resolve(ctx, s, k.Reader, "backfill", true); err != nil {
		return err
	}
	zone, err := zoneOfJob(ctx, k.Reader, c.Jobs[0])
	if err != nil {
		return err
	}
	from, err := periods.ParseLimit(c.From, zone, time.Now())
	if err != nil {
		return cmdutil.UsageError(fmt.Errorf("--from: %w", err))
	}
	to, err := periods.ParseLimit(c.To, zone, time.Now())
	if err != nil {
		return cmdutil.UsageError(fmt.Errorf("--to: %w", err))
	}
	b := chains.BackfillOptions{From: from.First, To: to.Last, OnlyMissed: c.OnlyMissed, Parallel: c.Parallel, DryRun: c.DryRun, Params: c.Param}
	b.NeedsOptions = requests.NeedsOptions(c.needsFlags)
	b.IncludeUnknown, b.CurrentSchedule = c.IncludeUnknown, c.CurrentSchedule
	asked, err := c.request(ctx, k.Writer, &b)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = s.PrintJSON(asked)
	} else {
		c.print(s, &asked, zone)
	}
	if s.NoteAll(asked.Warnings); err != nil || !c.Follow || asked.Backfill == "" {
		return err
	}
	return watchChain(ctx, k, asked.Backfill, outputPrinter{s: s}, zone)
}

func (c *backfillStartCmd) request(ctx context.Context, to admin.Starter, o *chains.BackfillOptions) (chains.BackfillResult, error) {
	if len(c.Jobs) == 1 {
		return to.Backfill(ctx, c.Jobs[0], *o)
	}
	plan, err := to.StartChain(ctx, chains.Options{Kind: chain.Backfill, Jobs: c.Jobs, BackfillOptions: *o})
	return plan.BackfillOf(c.Jobs[0]), err
}

func (c *backfillStartCmd) print(s *cmdutil.Session, asked *chains.BackfillResult, zone *time.Location) {
	switch nothing := asked.DueTimes+len(asked.Downstream) == 0; {
	case nothing && len(asked.Warnings) > 0:
		s.Note("there is nothing to run %s", asked.Period)
	case nothing:
		s.Note("there is nothing to backfill: no scheduled run was missed %s", asked.Period)
	case c.DryRun:
		for _, line := range firstDueTimes(asked.First, asked.DueTimes, zone) {
			s.Printf("%s\n", line)
		}
		s.Note("would start %s of %s for the period %s", cmdutil.Counted(asked.DueTimes, "run"), c.Jobs[0], asked.Period)
		for _, d := range asked.Downstream {
			s.Note("would also start %s of %s: %s", cmdutil.Counted(d.DueTimes, "run"), d.Job, strings.Join(firstDueTimes(d.First, d.DueTimes, zone), ", "))
		}
	default:
		s.Printf("%s\n", asked.Backfill)
		s.Note("starting %s of %s for the period %s, at most %d at a time", cmdutil.Counted(asked.DueTimes, "run"), c.Jobs[0], asked.Period, c.Parallel)
		for _, d := range asked.Downstream {
			s.Note("also starting %s of %s, as backfill %s", cmdutil.Counted(d.DueTimes, "run"), d.Job, d.Backfill)
		}
		s.Note(`"belfry chain %.8s" shows its progress`, asked.Backfill)
	}
}

func firstDueTimes(first []time.Time, all int, zone *time.Location) (lines []string) {
	for _, at := range first[:min(len(first), maxShown)] {
		lines = append(lines, render.WhenIn(at, zone))
	}
	if all > len(lines) {
		lines = append(lines, fmt.Sprintf("… and %d more", all-len(lines)))
	}
	return lines
}

type backfillListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job string `arg:"" optional:"" help:"Only backfills of this job."`
}

func (backfillListCmd) Help() string {
	return "Lists unfinished backfills and their progress.\n\n" +
		"Examples:\n\n    belfry backfill list\n    belfry backfill list reports/hourly --output json"
}

// Run lists the backfills that have not ended.
func (c *backfillListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	all, err := k.Reader.Backfills(ctx, c.Job)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(all)
	}
	t := render.NewTable("BACKFILL", "JOB", "FROM", "TO", "AT A TIME", "PHASE", "THROUGH", "BEGUN", "SUCCEEDED", "FAILED", "OTHER", "ASKED BY", "DONE", "CHAIN")
	t.Extra("DONE", "CHAIN")
	t.Minor("ASKED BY", "AT A TIME", "OTHER", "THROUGH", "FROM", "TO", "BEGUN", "SUCCEEDED", "FAILED", "CHAIN")
	t.Rename("AT A TIME", "PARALLEL")
	t.Rename("PHASE", "STATE")
	t.Rename("BEGUN", "STARTED")
	t.Rename("ASKED BY", "BY")
	var blocked []string
	for _, b := range all {
		id, done := cmp.Or(b.Chain, &run.Chain{ID: b.ID}).ID, fmt.Sprintf("%d of %d", b.Begun-b.Unfinished(), b.Total)
		t.Add(b.ID, b.Job, b.From, b.To, b.Parallel, b.Phase, b.Through, b.Begun, b.Succeeded, b.Failed, b.Other, b.By, done, render.Abbreviate(fmt.Sprintf("%.8s", id), id))
		if b.Blocked > 0 {
			blocked = append(blocked, fmt.Sprintf(`the backfill of %s has finished %s runs, and has %s blocked by %s. "belfry explain %[1]s" says why, and "belfry cancel %.8[5]s" cancels it`,
				b.Job, done, cmdutil.Counted(b.Blocked, "run"), cmp.Or(strings.Join(b.BlockedBy, ", "), "another job"), id))
		}
	}
	defer s.NoteAll(blocked)
	return s.Table(t, "there are no backfills")
}

// backfillStep contains what pause, resume and cancel have in common.
type backfillStep struct {
	cmdutil.BackendFlags
	Job string `arg:"" name:"job-or-chain" help:"Name of the job, or only the ID of a chain to select all its steps."`
	ID  string `arg:"" optional:"" name:"backfill" help:"ID of the backfill, or its first characters."`
}

func (c *backfillStep) do(ctx context.Context, s *cmdutil.Session, step chains.BackfillStep, said string) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	_, err = k.Reader.Job(ctx, c.Job)
	switch {
	case c.ID == "" && err == nil:
		return cmdutil.UsageError(fmt.Errorf("name the backfill too; \"belfry backfill list %s\" shows them", c.Job))
	case c.ID == "":
		return changeChain(ctx, s, k.Writer, c.Job, step, said)
	case err != nil:
		return err
	}
	id, err := findBackfill(ctx, k.Reader, c.Job, c.ID)
	if err != nil {
		// The job's own part may have ended, or have another ID than its chain.
		status, _ := k.Reader.Chain(ctx, c.ID)
		if status.Done() < status.Total && slices.ContainsFunc(status.Steps, func(part chain.Step) bool { return part.Job == c.Job }) {
			return changeChain(ctx, s, k.Writer, status.ID, step, said)
		}
		return err
	}
	sent, err := k.Writer.ChangeBackfill(ctx, c.Job, id, step)
	if err != nil {
		return err
	}
	s.Printf("backfill %s of %s %s\n", id, c.Job, said)
	for i := range sent.Downstream {
		s.Note("this includes %s, which is part of the same chain", sent.Downstream[i].Job)
	}
	return nil
}

type backfillPauseCmd struct{ backfillStep }

func (backfillPauseCmd) Help() string {
	return "Runs that were already dispatched continue. The rest waits until you resume the backfill.\n\n" +
		"Examples:\n\n    belfry backfill pause reports/hourly ID    # as `belfry backfill list` shows it"
}

// Run pauses a backfill.
func (c *backfillPauseCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	return c.do(ctx, s, chains.BackfillPause, "is being paused; runs that were already sent to workers continue")
}

type backfillResumeCmd struct{ backfillStep }

func (backfillResumeCmd) Help() string {
	return "The backfill continues where it stopped.\n\n" +
		"Examples:\n\n    belfry backfill resume reports/hourly ID"
}

// Run resumes a backfill.
func (c *backfillResumeCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	return c.do(ctx, s, chains.BackfillResume, "is resumed")
}

type backfillCancelCmd struct{ backfillStep }

func (backfillCancelCmd) Help() string {
	return "Runs that were already dispatched continue. The rest does not run.\n\n" +
		"Examples:\n\n    belfry backfill cancel reports/hourly ID"
}

// Run cancels a backfill.
func (c *backfillCancelCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	return c.do(ctx, s, chains.BackfillCancel, "is being cancelled; runs that were already sent to workers continue")
}

// backfillWait is how long to look for a backfill. One that was just requested is not
// listed yet.
const backfillWait = 2 * time.Second

// findBackfill returns the full ID of the job's unfinished backfill that begins with prefix.
func findBackfill(ctx context.Context, from admin.Inspector, name, prefix string) (string, error) {
	var all []chains.Backfill
	err := cmdutil.Poll(ctx, backfillWait, func() (found bool, err error) {
		all, err = from.Backfills(ctx, name)
		all = slices.DeleteFunc(all, func(b chains.Backfill) bool { return !strings.HasPrefix(b.ID, strings.ToLower(prefix)) })
		return len(all) > 0, err
	})
	switch {
	case err != nil:
		return "", err
	case len(all) == 0:
		return "", cmdutil.NotFound("%s has no unfinished backfill %q; \"belfry backfill list\" shows them", name, prefix)
	case len(all) > 1:
		return "", cmdutil.NotFound("%d backfills of %s begin with %q; type more characters", len(all), name, prefix)
	}
	return all[0].ID, nil
}
