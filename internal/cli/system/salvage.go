package system

import (
	"context"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// SalvageCmd is "belfry salvage".
type SalvageCmd struct {
	cmdutil.OutputFlag
	Dir string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of a stopped \"belfry up\"."`
}

func (SalvageCmd) Help() string {
	return "Use this if \"belfry up\" says that its data folder is damaged. It moves the damaged data to DIR/kafka.damaged-TIME, " +
		"writes a new copy of what is intact, and says what is lost. The disk needs room for that copy. An undamaged folder is not changed.\n\n" +
		"No run is repeated. If the damage leaves in doubt what has run, missed runs are not started, " +
		"waiting requests are dropped, and unfinished runs and backfills are cancelled.\n\n" +
		"Examples:\n\n    belfry salvage --dir /var/lib/belfry"
}

// Run salvages the folder and prints what is lost.
func (c *SalvageCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	s.Progress.Say("checking " + c.Dir)
	done, err := recovery.Salvage(ctx, c.Dir)
	switch {
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.PrintJSON(done)
	case len(done.Damage) == 0:
		s.Printf("%s is not damaged; nothing was changed.\n", c.Dir)
		return nil
	}
	s.Printf("Damage:\n")
	for _, d := range done.Damage {
		s.Printf("  %s\n", d)
	}
	listChangedJobs(s, done.LostJobs, done.PausedJobs)
	listCancelled(s, done.Cancelled)
	printList(s, "These tokens are revoked as a precaution, because the record of revoked tokens is damaged. Replace those that you still need", done.RevokedTokens)
	printList(s, "Topics whose consumer groups may have lost their offsets; check them before the consumers start", done.LostOffsets)
	if done.DamagedTimers {
		s.Printf("Some timers, or their cancellations, may be lost; compare \"belfry timer list\" with your applications.\n")
	}
	if !done.ResetAt.IsZero() {
		printDropped(s, done.Requests, done.Backfills)
		s.Printf("Jobs that you paused may be active again; check \"belfry jobs\".\n")
		s.Printf("Runs that were scheduled up to %s may have happened already, so they do not start by themselves. To run them, use \"belfry backfill\" with --only-missed --include-unknown.\n", render.When(done.ResetAt))
	}
	s.Printf("The damaged data is kept in %s; delete it when you no longer need it.\n\"belfry up\" can start again.\n", done.Copy)
	return nil
}

// printDropped counts the unfinished work that a salvage or a recovery has ended.
func printDropped(s *cmdutil.Session, requests, backfills int) {
	if requests > 0 {
		s.Printf("Dropped %s, such as to run or cancel a job. Repeat those that you still need.\n", cmdutil.Counted(requests, "unprocessed request"))
	}
	if backfills > 0 {
		s.Printf("Cancelled %s.\n", cmdutil.Counted(backfills, "unfinished backfill"))
	}
}

func listChangedJobs(s *cmdutil.Session, lost, paused []string) {
	printList(s, "Lost jobs; apply them again", lost)
	printList(s, "These jobs are paused as a precaution, because their last change or deletion may be lost. Check them with \"belfry show\", then use \"belfry resume\"", paused)
}

// printList prints items below a title, unless there are none.
func printList(s *cmdutil.Session, title string, items []string) {
	if len(items) > 0 {
		s.Printf("%s:\n", title)
	}
	for _, item := range items {
		s.Printf("  %s\n", item)
	}
}

func listCancelled(s *cmdutil.Session, runs []recovery.CancelledRun) {
	var lines []string
	for _, r := range runs {
		lines = append(lines, describeCancelled(r))
	}
	printList(s, "These runs have no recorded result, and are cancelled. Check whether their work was done before you run them again", lines)
}
