package cli

import (
	"context"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

type salvageCmd struct {
	answer
	Dir string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of a stopped \"belfry up\"."`
}

func (salvageCmd) Help() string {
	return "Use this if \"belfry up\" says that its data folder is damaged. It moves the damaged data to DIR/kafka.damaged-TIME, " +
		"writes a new copy of what is sound, and says what is lost. The disk needs room for that copy. A sound folder is not changed.\n\n" +
		"No run is repeated. If the damage leaves in doubt what has run, past due times are not caught up, " +
		"waiting requests are dropped, and unfinished runs and backfills are cancelled.\n\n" +
		"Examples:\n\n    belfry salvage --dir /var/lib/belfry"
}

// Run salvages the folder and prints what is lost.
func (c *salvageCmd) Run(ctx context.Context, s *session) error {
	s.progress.Say("checking " + c.Dir)
	done, err := app.Salvage(ctx, c.Dir)
	switch {
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.asJSON(done)
	case len(done.Damage) == 0:
		s.printf("%s is not damaged; nothing was changed.\n", c.Dir)
		return nil
	}
	s.printf("Damage:\n")
	for _, d := range done.Damage {
		s.printf("  %s\n", d)
	}
	s.listChangedJobs(done.LostJobs, done.PausedJobs)
	s.listCancelled(done.Cancelled)
	s.list("Revoked tokens, whose revocation may be lost; create new ones", done.RevokedTokens)
	s.list("Topics whose consumer groups may have lost their offsets; check them before the consumers start", done.LostOffsets)
	if done.DamagedTimers {
		s.printf("Some timers, or their cancellations, may be lost; compare \"belfry timer list\" with your applications.\n")
	}
	if !done.ResetAt.IsZero() {
		s.printf("Dropped requests: %d. Cancelled backfills: %d. A pause may be lost too; check \"belfry jobs\".\n", done.Requests, done.Backfills)
		s.printf("No due time up to %s runs any more; \"belfry backfill\" runs those that you miss.\n", render.When(done.ResetAt))
	}
	s.printf("The damaged data is kept in %s; delete it when you no longer need it.\n\"belfry up\" can start again.\n", done.Copy)
	return nil
}

func (s *session) listChangedJobs(lost, paused []string) {
	s.list("Lost jobs; apply them again", lost)
	s.list("Paused jobs, whose last change or deletion may be lost; check them, then use \"belfry resume\"", paused)
}

// list prints items below a title, unless there are none.
func (s *session) list(title string, items []string) {
	if len(items) > 0 {
		s.printf("%s:\n", title)
	}
	for _, item := range items {
		s.printf("  %s\n", item)
	}
}

func (s *session) listCancelled(runs []app.CancelledRun) {
	var lines []string
	for _, r := range runs {
		lines = append(lines, string(r.Run)+"  "+r.Job+", due "+render.When(r.Due))
	}
	s.list("Cancelled runs, which have no end in the log and may have run", lines)
}
