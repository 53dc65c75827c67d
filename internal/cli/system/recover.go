package system

import (
	"context"
	"errors"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// RecoverCmd is "belfry recover".
type RecoverCmd struct {
	cmdutil.Connection
	cmdutil.OutputFlag
	sourceFlags
}

func (RecoverCmd) Help() string {
	return "Use this if a Kafka is lost, and MirrorMaker has copied Belfry's topics. Stop the old Belfry processes and MirrorMaker first. " +
		"The command creates an installation under --prefix, which must have no jobs, and removes its passive mark. The copy is not changed.\n\n" +
		"As after \"belfry restore\", no run is repeated. Runs that were scheduled after the mirror stopped may have happened already, so they are listed but not started. " +
		"Unfinished runs are cancelled, and timers that may have fired go to \"belfry dead list\". If the command is interrupted, run it again. " +
		"It lists the runs, timers and jobs that you need to check. Running it again with -o wide changes nothing, and lists everything.\n\n" +
		"Examples:\n\n    belfry recover --brokers west-1:9092 --from-prefix east.belfry."
}

// Run recovers the jobs, and prints what may have run.
func (c *RecoverCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if !c.namesKafka() {
		return cmdutil.UsageError(errors.New("name the copy, as in \"--from-prefix east.belfry.\"; \"belfry status\" on the standby prints the whole command"))
	}
	from, to, err := c.dialBoth(ctx, s, &c.Connection)
	if err != nil {
		return err
	}
	defer from.Close()
	defer to.Close()
	s.Progress.Say("recovering " + from.Names.Prefix + "*")
	done, err := recovery.Recover(ctx, &from.Topics, &to.Topics)
	switch {
	case err != nil:
		return err
	case c.Output == "json":
		return s.PrintJSON(done)
	case done.Earlier:
		s.Printf("This copy was already recovered, with this result.\n")
	}
	printRecovered(s, &done, diagnosis.Flags(c.Brokers, c.Prefix))
	return nil
}
