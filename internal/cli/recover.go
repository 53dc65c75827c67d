package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

type recoverCmd struct {
	connection
	answer
	sourceFlags
}

func (recoverCmd) Help() string {
	return "Use this if a Kafka is lost, and MirrorMaker has copied Belfry's topics. Stop the old members and MirrorMaker first. " +
		"It makes an installation under --prefix, which must have no jobs, and removes its passive mark. The copy is not changed.\n\n" +
		"As after \"belfry restore\", no run is repeated: the due times since the end of the copy may have run, so they are named and not caught up. " +
		"Unfinished runs are cancelled, and timers that may have fired become dead letters. If it is interrupted, run it again.\n\n" +
		"Examples:\n\n    belfry recover --brokers west-1:9092 --from-prefix east.belfry."
}

// Run recovers the jobs, and prints what may have run.
func (c *recoverCmd) Run(ctx context.Context, s *session) error {
	if !c.namesKafka() {
		return usageError(errors.New("name the copy, as in \"--from-prefix east.belfry.\""))
	}
	from, to, err := c.dialBoth(ctx, s, &c.connection)
	if err != nil {
		return err
	}
	defer from.Close()
	defer to.Close()
	s.progress.Say("recovering " + from.Names.Prefix + "*")
	done, err := app.Recover(ctx, &from.Topics, &to.Topics)
	switch {
	case err != nil:
		return err
	case c.Output == "json":
		return s.asJSON(done)
	case done.Earlier:
		s.printf("An earlier call has recovered this copy, with this result.\n")
	}
	s.printf("Recovered jobs: %d. Tokens: %d. Pending timers: %d.\n", done.Jobs, done.Tokens, done.Timers)
	s.printf("Changes that the mirror had not copied are undone: check edits, deletions, pauses, timers, requested runs and revoked tokens.\n")
	s.listDoubts(&done)
	s.list("Topics of which there is no copy", done.Missing)
	s.list("Not recovered", leftBehind(&done.LeftBehind, "your own topics"))
	s.printf("The new Kafka is active. It needs a scheduler, and workers for: %s\n", render.OrDash(strings.Join(done.Clusters, ", ")))
	s.printf("If the old Kafka comes back, keep its schedulers and workers stopped, and run \"belfry passive on\" there.\n")
	return nil
}

func (s *session) listDoubts(done *app.Recovered) {
	var unknown, timers []string
	for _, d := range done.Unknown {
		unknown = append(unknown, fmt.Sprintf("%s --from %s --to %s", d.Job, d.From.Format(time.RFC3339), d.To.Format(time.RFC3339)))
	}
	for _, t := range done.DoubtfulTimers {
		timers = append(timers, fmt.Sprintf("%s %q", t.Job, t.Key))
	}
	s.listChangedJobs(done.LostJobs, done.PausedJobs)
	s.listCancelled(done.Cancelled)
	s.list(`Due times that may have run, and are not caught up; "belfry backfill" runs them`, unknown)
	s.list(`Timers that may have fired; they become dead letters, which "belfry dead requeue" runs`, timers)
	s.printf("Dropped requests: %d. Cancelled backfills: %d.\n", done.Requests, done.Backfills)
}
