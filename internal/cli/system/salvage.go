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
		"No run is repeated. If the damage leaves in doubt what has run, past due times are not caught up, " +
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
	printList(s, "Tokens revoked as a precaution, because an earlier revocation may be lost; create new ones", done.RevokedTokens)
	printList(s, "Topics whose consumer groups may have lost their offsets; check them before the consumers start", done.LostOffsets)
	if done.DamagedTimers {
		s.Printf("Some timers, or their cancellations, may be lost; compare \"belfry timer list\" with your applications.\n")
	}
	if !done.ResetAt.IsZero() {
		s.Printf("Dropped requests: %d. Cancelled backfills: %d. A pause may be lost too; check \"belfry jobs\".\n", done.Requests, done.Backfills)
		s.Printf("Due times up to %s are not caught up. To run them, use \"belfry backfill\" with --only-missed --include-unknown.\n", render.When(done.ResetAt))
	}
	s.Printf("The damaged data is kept in %s; delete it when you no longer need it.\n\"belfry up\" can start again.\n", done.Copy)
	return nil
}

func listChangedJobs(s *cmdutil.Session, lost, paused []string) {
	printList(s, "Lost jobs; apply them again", lost)
	printList(s, "Paused jobs, whose last change or deletion may be lost; check them, then use \"belfry resume\"", paused)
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
	printList(s, "Cancelled runs, which have no recorded result and may have run", lines)
}
