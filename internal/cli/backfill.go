package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

type backfillCmd struct {
	Start  backfillStartCmd  `cmd:"" default:"withargs" help:"Run due times of the past."`
	List   backfillListCmd   `cmd:"" help:"List the backfills in progress."`
	Pause  backfillPauseCmd  `cmd:"" help:"Pause a backfill."`
	Resume backfillResumeCmd `cmd:"" help:"Resume a backfill."`
	Cancel backfillCancelCmd `cmd:"" help:"Cancel a backfill."`
}

type backfillStartCmd struct {
	backendFlags
	answer
	Job        string `arg:"" help:"Name of the job."`
	From       string `required:"" placeholder:"TIME" help:"The first day or instant: 2026-11-01, \"2026-11-01 06:00\" or yesterday in the job's time zone, \"6h ago\", or 2026-11-01T06:00:00Z."`
	To         string `required:"" placeholder:"TIME" help:"The last day or instant, which is included, or now."`
	OnlyMissed bool   `name:"only-missed" help:"Leave out due times that have a successful or unfinished run."`
	Parallel   int    `default:"4" help:"How many of its runs may be unfinished at a time, at most 20."`
	DryRun     bool   `name:"dry-run" help:"Only show what would run."`
	paramFlag
	needsFlags
}

func (backfillStartCmd) Help() string {
	return "Runs the due times of a past period, except those that calendars and blackouts exclude. " +
		"New due times have priority. See docs/backfill.md.\n\n" +
		"Examples:\n\n    belfry backfill reports/hourly --from 2026-01-01 --to 2026-01-31 --dry-run\n" +
		"    belfry backfill start reports/hourly --from 2026-01-01 --to 2026-01-31 --only-missed --parallel 8"
}

// maxShown limits how many due times of a backfill are printed.
const maxShown = 10

// Run requests the backfill, or shows what it would run.
func (c *backfillStartCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	j, err := k.Job(ctx, c.Job)
	if err != nil {
		return err
	}
	zone, err := admin.JobZone(ctx, k, &j.Job)
	if err != nil {
		return err
	}
	from, err := admin.ParseBound(c.From, zone, time.Now())
	if err != nil {
		return usageError(fmt.Errorf("--from: %w", err))
	}
	to, err := admin.ParseBound(c.To, zone, time.Now())
	if err != nil {
		return usageError(fmt.Errorf("--to: %w", err))
	}
	b := admin.BackfillOptions{From: from.First, To: to.Last, OnlyMissed: c.OnlyMissed, Parallel: c.Parallel, DryRun: c.DryRun, Params: c.Param}
	b.NeedsOptions = admin.NeedsOptions(c.needsFlags)
	asked, err := k.Backfill(ctx, c.Job, b)
	if err != nil {
		return err
	}
	asked.Period = admin.NewPeriod(b.From, b.To, zone) // servers of earlier releases leave it out
	if c.Output == "json" {
		return s.asJSON(asked)
	}
	if asked.DueTimes == 0 {
		s.note("no due time is missing %s", asked.Period)
		return nil
	}
	if !c.DryRun {
		s.printf("%s\n", asked.Backfill)
		s.note("running %d due times of %s %s, %d at a time", asked.DueTimes, c.Job, asked.Period, b.Parallel)
		for _, d := range asked.Downstream {
			s.note("and %s of %s, as backfill %s", counted(d.DueTimes, "due time"), d.Job, d.Backfill)
		}
		return nil
	}
	for _, at := range asked.First[:min(len(asked.First), maxShown)] {
		s.printf("%s\n", render.WhenIn(at, zone))
	}
	if more := asked.DueTimes - maxShown; more > 0 {
		s.printf("… and %d more\n", more)
	}
	s.note("would run %d due times of %s %s", asked.DueTimes, c.Job, asked.Period)
	for _, d := range asked.Downstream {
		s.note("and %s of %s", counted(d.DueTimes, "due time"), d.Job)
	}
	return nil
}

type backfillListCmd struct {
	backendFlags
	answer
	Job string `arg:"" optional:"" help:"Only those of this job."`
}

func (backfillListCmd) Help() string {
	return "Lists unfinished backfills and their progress.\n\n" +
		"Examples:\n\n    belfry backfill list\n    belfry backfill list reports/hourly --output json"
}

// Run lists the backfills that have not ended.
func (c *backfillListCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	all, err := k.Backfills(ctx, c.Job)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.asJSON(all)
	}
	t := render.NewTable("BACKFILL", "JOB", "FROM", "TO", "AT A TIME", "PHASE", "THROUGH", "BEGUN", "SUCCEEDED", "FAILED", "OTHER", "ASKED BY")
	t.Minor("ASKED BY", "AT A TIME", "OTHER", "THROUGH", "FROM", "TO", "BEGUN", "SUCCEEDED", "FAILED")
	t.Rename("AT A TIME", "PARALLEL")
	t.Rename("PHASE", "STATE")
	t.Rename("BEGUN", "STARTED")
	t.Rename("ASKED BY", "BY")
	for _, b := range all {
		t.Add(b.ID, b.Job, b.From, b.To, b.Parallel, b.Phase, b.Through, b.Begun, b.Succeeded, b.Failed, b.Other, b.By)
	}
	return s.table(t, "there are no backfills")
}

// backfillStep contains what pause, resume and cancel have in common.
type backfillStep struct {
	backendFlags
	Job string `arg:"" help:"Name of the job."`
	ID  string `arg:"" name:"backfill" help:"ID of the backfill, or its first characters."`
}

func (c *backfillStep) do(ctx context.Context, s *session, step admin.BackfillStep, said string) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if _, err := k.Job(ctx, c.Job); err != nil {
		return err
	}
	id, err := findBackfill(ctx, k, c.Job, c.ID)
	if err != nil {
		return err
	}
	if _, err := k.ChangeBackfill(ctx, c.Job, id, step); err != nil {
		return err
	}
	s.printf("backfill %s of %s %s\n", id, c.Job, said)
	return nil
}

type backfillPauseCmd struct{ backfillStep }

func (backfillPauseCmd) Help() string {
	return "Runs that were already dispatched continue. The rest waits until you resume the backfill.\n\n" +
		"Examples:\n\n    belfry backfill pause reports/hourly ID    # as `belfry backfill list` shows it"
}

// Run pauses a backfill.
func (c *backfillPauseCmd) Run(ctx context.Context, s *session) error {
	return c.do(ctx, s, admin.BackfillPause, "is being paused; runs that were dispatched continue")
}

type backfillResumeCmd struct{ backfillStep }

func (backfillResumeCmd) Help() string {
	return "The backfill continues where it stopped.\n\n" +
		"Examples:\n\n    belfry backfill resume reports/hourly ID"
}

// Run resumes a backfill.
func (c *backfillResumeCmd) Run(ctx context.Context, s *session) error {
	return c.do(ctx, s, admin.BackfillResume, "goes on")
}

type backfillCancelCmd struct{ backfillStep }

func (backfillCancelCmd) Help() string {
	return "Runs that were already dispatched continue. The rest does not run.\n\n" +
		"Examples:\n\n    belfry backfill cancel reports/hourly ID"
}

// Run cancels a backfill.
func (c *backfillCancelCmd) Run(ctx context.Context, s *session) error {
	return c.do(ctx, s, admin.BackfillCancel, "is being cancelled; runs that were dispatched continue")
}

// backfillWait is how long to look for a backfill. One that was just requested is not
// listed yet.
const backfillWait = 2 * time.Second

// findBackfill returns the full ID of the job's unfinished backfill that begins with prefix.
func findBackfill(ctx context.Context, from admin.Inspector, name, prefix string) (string, error) {
	var all []admin.Backfill
	err := poll(ctx, backfillWait, func() (found bool, err error) {
		all, err = from.Backfills(ctx, name)
		all = slices.DeleteFunc(all, func(b admin.Backfill) bool { return !strings.HasPrefix(b.ID, strings.ToLower(prefix)) })
		return len(all) > 0, err
	})
	switch {
	case err != nil:
		return "", err
	case len(all) == 0:
		return "", notFound("%s has no unfinished backfill %q; \"belfry backfill list\" shows them", name, prefix)
	case len(all) > 1:
		return "", notFound("%d backfills of %s begin with %q; type more characters", len(all), name, prefix)
	}
	return all[0].ID, nil
}
