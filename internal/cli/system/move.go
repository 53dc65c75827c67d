package system

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// MoveCmd is "belfry move".
type MoveCmd struct {
	cmdutil.Connection
	cmdutil.OutputFlag
	Dir string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of a stopped \"belfry up\"."`
	sourceFlags
	Drain time.Duration `default:"5m" help:"When moving from another Kafka: how long to wait for running commands."`
}

func (MoveCmd) Help() string {
	return "Moves the jobs, pauses, tokens, runs, chains, dead letters, logs and the audit log to the Kafka of --brokers, which must have no jobs. " +
		"No due time runs twice, and the jobs continue as after a restart. If it is interrupted, run it again.\n\n" +
		"First put the new Kafka on standby with \"belfry passive on\", and start its schedulers and workers. The move ends the standby. " +
		"It lists the data that is not moved, such as your own topics. \"belfry up\" can still read that data in the old folder, but no longer runs jobs there.\n\n" +
		"With --from-…, the jobs come from a Kafka whose schedulers and workers are still running. The command puts the old Kafka on standby, and waits for its running commands. " +
		"Runs that become due meanwhile start on the new Kafka. To move back, swap the two.\n\n" +
		"Examples:\n\n    belfry move --dir /var/lib/belfry --brokers kafka-1:9092\n    belfry move --from-brokers east-1:9092 --brokers west-1:9092"
}

// Run moves the jobs.
func (c *MoveCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	move := c.fromFolder
	if c.namesKafka() {
		move = c.fromKafka
	}
	done, err := move(ctx, s)
	switch {
	case err != nil && ctx.Err() != nil: // the error says how to go on
		return cmdutil.WithExitCode(cmdutil.ExitInterrupted, fmt.Errorf("the move was interrupted: %w", err))
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.PrintJSON(done)
	case done.Earlier:
		s.Printf("The move is complete; an earlier run of this command had already written the jobs.\n")
	default:
		s.Printf("Moved %s, %s and %s (including those that are due soon).\n",
			cmdutil.Counted(done.Jobs, "job"), cmdutil.Counted(done.Tokens, "token"), cmdutil.Counted(done.Runs, "unfinished run"))
		if done.Timers > 0 {
			s.Printf("Moved %s. Point the applications that set timers at the new Kafka.\n", cmdutil.Counted(done.Timers, "pending timer"))
		}
		s.Printf("Past runs, chains, logs, the audit log and the dead letters (%s%d unresolved) have moved too.\n", phrase.AtLeast(done.DeadLetters, dead.MaxTotal), done.DeadLetters)
		s.Printf("The new Kafka is active. To run jobs, it needs a scheduler, and workers for these clusters: %s\n", render.OrDash(strings.Join(done.Clusters, ", ")))
	}
	flags := diagnosis.Flags(c.Brokers, c.Prefix)
	if c.namesKafka() {
		printList(s, "Left on the old Kafka", leftBehind(&done.LeftBehind, "your own topics. Create them on the new Kafka, or the jobs that send to them fail", flags))
		s.Printf("The old Kafka is passive, and does not run jobs. Timer requests forwarded from it: %d. If applications still set timers there, run this command again to forward them.\n", done.TimerRequests)
		return nil
	}
	printList(s, "Left in "+c.Dir, leftBehind(&done.LeftBehind, "the secret behind the login links of \"belfry open\"; to log in to other servers, use \"belfry token create\"", flags))
	s.Printf("The old folder (%s) is now marked passive: \"belfry up\" still shows its history, but does not run jobs.\n", c.Dir)
	return nil
}

func (c *MoveCmd) fromFolder(ctx context.Context, s *cmdutil.Session) (recovery.Moved, error) {
	if slices.Equal(c.Brokers, []string{cmdutil.DefaultListen}) {
		return recovery.Moved{}, cmdutil.UsageError(errors.New("name the new Kafka with --brokers"))
	}
	k, err := c.Dial(ctx, s)
	if err != nil {
		return recovery.Moved{}, err
	}
	defer k.Close()
	k.Kafka.Brokers = c.Brokers // an interrupted move knows its target by them
	s.Progress.Say("moving " + c.Dir)
	return recovery.Move(ctx, c.Dir, &k.Topics, reportTo(s))
}

func (c *MoveCmd) fromKafka(ctx context.Context, s *cmdutil.Session) (recovery.Moved, error) {
	from, to, err := c.dialBoth(ctx, s, &c.Connection)
	if err != nil {
		return recovery.Moved{}, err
	}
	defer from.Close()
	defer to.Close()
	return recovery.MoveKafka(ctx, &from.Topics, &to.Topics, c.Drain, reportTo(s))
}

// reportTo prints each step on a line of its own, so that the log of a move shows where it has stopped.
func reportTo(s *cmdutil.Session) recovery.Report {
	return func(doing string) { s.Note("%s", doing) }
}

func leftBehind(left *recovery.LeftBehind, also, flags string) []string {
	lines := []string{
		"runs and logs that are older than Kafka's retention; keep the old server's data if you need them",
		fmt.Sprintf("the history of notifications (still unsent: %d)", left.Notices),
		also,
		"topic settings that you changed, such as numbers of partitions; set them again",
	}
	if left.Requests > 0 {
		lines = append(lines, fmt.Sprintf("requests that came during the move (%d); repeat them", left.Requests))
	}
	if left.DeadLetters > 0 {
		lines = append(lines, fmt.Sprintf("dead letters that are older than the run history (%d)", left.DeadLetters))
	}
	for _, name := range left.Topics {
		lines = append(lines, "topic "+name+" with its messages; jobs that send to it fail until the new Kafka has it")
	}
	for _, name := range left.Groups {
		lines = append(lines, "the offsets of consumer group "+name)
	}
	for _, name := range slices.Sorted(maps.Keys(left.Hosts)) {
		lines = append(lines, "host "+name+", which cannot run jobs until it has a join file for the new Kafka: "+joinCommand(name, left.Hosts[name], flags))
	}
	return lines
}

func joinCommand(name, cluster, flags string) string {
	return fmt.Sprintf("belfry host add %[1]s --cluster %[2]s %[3]s > %[1]s.join", name, cluster, flags)
}
