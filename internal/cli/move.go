package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

type moveCmd struct {
	connection
	answer
	Dir string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of a stopped \"belfry up\"."`
}

func (moveCmd) Help() string {
	return "It moves the jobs, pauses, tokens, runs, chains, dead letters, logs and the audit log to the Kafka of --brokers, which must have no jobs. " +
		"No due time runs twice, and the jobs go on as after a restart. If it is interrupted, run it again.\n\n" +
		"Start the new schedulers and workers beforehand, after \"belfry passive on\"; this command removes that mark. " +
		"It lists what stays in the folder, such as your own topics. \"belfry up\" still serves that, but runs nothing.\n\n" +
		"Examples:\n\n    belfry move --dir /var/lib/belfry --brokers kafka-1:9092"
}

// Run moves the jobs.
func (c *moveCmd) Run(ctx context.Context, s *session) error {
	if slices.Equal(c.Brokers, []string{defaultListen}) {
		return usageError(errors.New("name the new Kafka with --brokers"))
	}
	k, err := c.dial(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	k.Kafka.Brokers = c.Brokers // an interrupted move knows its target by them
	s.progress.Say("moving " + c.Dir)
	done, err := app.Move(ctx, c.Dir, &k.Topics)
	switch {
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.asJSON(done)
	case done.Earlier:
		s.printf("The move is complete; an earlier call had written the jobs.\n")
	default:
		s.printf("Moved jobs: %d. Tokens: %d. Unfinished runs, with those that are due soon: %d.\n", done.Jobs, done.Tokens, done.Runs)
		if done.Timers > 0 {
			s.printf("Pending timers: %d. Applications must now send their requests to the new Kafka.\n", done.Timers)
		}
		s.printf("Past runs, chains, logs, the audit log and the dead letters (%d open) have moved too.\n", done.DeadLetters)
		s.printf("The new Kafka is active. It needs a scheduler, and workers for: %s\n", render.OrDash(strings.Join(done.Clusters, ", ")))
	}
	s.list("Left in "+c.Dir, leftBehind(&done.LeftBehind))
	s.printf("%s is passive: \"belfry up\" shows its history, but runs nothing.\n", c.Dir)
	return nil
}

func leftBehind(left *app.LeftBehind) []string {
	lines := []string{
		"the server's history of runs and logs that are older than the topics",
		fmt.Sprintf("the list of notices (%d not delivered)", left.Notices),
		"the broker's secret, and so the logins of \"belfry open\"",
		"the settings of topics, such as the sizes of queues",
	}
	if left.DeadLetters > 0 {
		lines = append(lines, fmt.Sprintf("dead letters that are older than the ledger (%d)", left.DeadLetters))
	}
	for _, name := range left.Topics {
		lines = append(lines, "topic "+name+" with its messages; jobs that send to it fail until the new Kafka has it")
	}
	for _, name := range left.Groups {
		lines = append(lines, "the offsets of consumer group "+name)
	}
	for _, name := range slices.Sorted(maps.Keys(left.Hosts)) {
		lines = append(lines, fmt.Sprintf("host %[1]s, which runs nothing until it has a file for the new Kafka: belfry host add %[1]s --cluster %[2]s > %[1]s.join", name, left.Hosts[name]))
	}
	return lines
}
