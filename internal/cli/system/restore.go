package system

import (
	"context"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// RestoreCmd is "belfry restore".
type RestoreCmd struct {
	cmdutil.OutputFlag
	File    string `arg:"" predictor:"file" help:"A file written by \"belfry backup\"."`
	Dir     string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder to create."`
	Replace bool   `help:"Move existing data to DIR/replaced-TIME."`
}

func (RestoreCmd) Help() string {
	return "Stop the \"belfry up\" that the backup comes from first. A backup that is truncated or damaged is refused, and no data is changed.\n\n" +
		"No run is repeated. Runs that were scheduled since the backup may have happened already, so they are not started. " +
		"Requests that no scheduler had processed are dropped, and unfinished runs and backfills are cancelled.\n\n" +
		"Examples:\n\n    belfry restore --dir /var/lib/belfry /backups/belfry.tar.zst"
}

// Run restores the backup and prints what was decided.
func (c *RestoreCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	s.Progress.Say("restoring " + c.File)
	done, err := recovery.Restore(ctx, c.File, c.Dir, c.Replace)
	switch {
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.PrintJSON(done)
	}
	s.Printf("The folder %s is restored, with the data as of %s. Later changes are lost. If you have since changed, paused or deleted jobs, removed hosts or revoked tokens, do that again.\n", c.Dir, render.When(done.At))
	listCancelled(s, done.Cancelled)
	s.Printf("Dropped requests: %d. Cancelled backfills: %d.\n", done.Requests, done.Backfills)
	s.Printf("Runs that were scheduled between the backup and %s may have happened already, so they do not start by themselves. To run them, use \"belfry backfill\" with --only-missed --include-unknown.\n", render.When(done.ResetAt))
	printList(s, "Consumer groups, which resume from their offsets in the backup", done.Groups)
	if len(done.Groups) == 0 {
		printList(s, "Topics for which the backup has no offsets of consumer groups; auto.offset.reset decides where those resume", done.Topics)
	}
	if done.MaxSize > 0 {
		s.Printf("The size limit of the restored folder (--max-size) is %s.\n", job.Size(done.MaxSize))
	} else {
		s.Printf("The backup has no --max-size; if you had set one, pass it to \"belfry up\" again.\n")
	}
	if done.Copy != "" {
		s.Printf("The replaced data is kept in %s; delete it when you no longer need it.\n", done.Copy)
	}
	s.Printf("You can now start \"belfry up\", unless another instance still runs these jobs.\n")
	return nil
}
