package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	kongcompletion "github.com/jotaen/kong-completion"
	"github.com/posener/complete"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// general contains the flags that all commands share.
type general struct {
	Config    configPath `group:"common" placeholder:"FILE" env:"BELFRY_CONFIG" predictor:"file" help:"Read settings from FILE (belfry.yaml in the current folder if there is one)."`
	LogLevel  string     `group:"common" enum:"debug,info,warn,error" default:"info" env:"BELFRY_LOG_LEVEL" help:"Minimum level of log messages: ${enum}."`
	LogFormat string     `group:"common" enum:"auto,text,json" default:"auto" env:"BELFRY_LOG_FORMAT" help:"Log format: ${enum}; auto means text on a terminal and json otherwise."`
	Zones     string     `group:"common" placeholder:"FILE|DIR" predictor:"file" env:"BELFRY_ZONES" help:"Read time zones from a zoneinfo.zip or a folder such as /usr/share/zoneinfo instead of the built-in data. Use the same for all members and commands."`

	HelpAll helpAllFlag `group:"common" help:"Show the help with all commands and flags."`

	shared  bool    // whether the settings file is also that of other roles' programs
	doubts  []error // warnings about the settings file, to be logged
	drivers executor.Drivers
}

// grammar defines the whole command line for kong.
type grammar struct {
	general

	Up        upCmd        `cmd:"" group:"roles" help:"Run everything in one process, with an embedded broker."`
	Scheduler schedulerCmd `cmd:"" group:"roles" help:"Run a scheduler."`
	Worker    workerCmd    `cmd:"" group:"roles" help:"Run a worker of one cluster."`
	Server    serverCmd    `cmd:"" group:"roles" help:"Run a server with the web interface and the API."`

	Init     initCmd     `cmd:"" group:"jobs" help:"Write a small job file to start from."`
	Apply    applyCmd    `cmd:"" group:"jobs" help:"Add, change and delete jobs as job files say."`
	Validate validateCmd `cmd:"" group:"jobs" help:"Check job files."`
	Next     nextCmd     `cmd:"" group:"jobs" help:"Show the next due times of jobs."`
	Plan     planCmd     `cmd:"" group:"jobs" help:"Show which due times a file would add, move or remove."`
	Graph    graphCmd    `cmd:"" group:"jobs" help:"Show which jobs need which, as text or Mermaid."`
	Import   importCmd   `cmd:"" group:"jobs" help:"Convert crontabs, systemd timers or CronJobs into a job file."`

	operation

	Key        keyCmd                    `cmd:"" group:"jobs" help:"Create keys to sign jobs with."`
	Policy     policyCmd                 `cmd:"" group:"jobs" help:"Check jobs against the policy of a worker."`
	Open       openCmd                   `cmd:"" group:"kafka" help:"Print a one-time URL of the web interface of a running \"belfry up\"."`
	Token      tokenCmd                  `cmd:"" group:"kafka" help:"Create, list or revoke tokens for servers."`
	Host       hostCmd                   `cmd:"" group:"kafka" help:"Add, list, renew or remove the hosts that run jobs."`
	ACLs       aclsCmd                   `cmd:"" name:"acls" group:"kafka" help:"Print or grant the minimum Kafka rights of a role."`
	Image      imageCmd                  `cmd:"" group:"kafka" help:"Pull, list or remove the images for virtual machines on this host."`
	Doctor     doctorCmd                 `cmd:"" group:"kafka" help:"Find problems and say how to fix them."`
	Salvage    salvageCmd                `cmd:"" group:"kafka" help:"Save what is sound in a damaged data folder of \"belfry up\"."`
	Backup     backupCmd                 `cmd:"" group:"kafka" help:"Write the data of \"belfry up\" into one file, also while it runs."`
	Restore    restoreCmd                `cmd:"" group:"kafka" help:"Make a data folder of \"belfry up\" from a backup."`
	Move       moveCmd                   `cmd:"" group:"kafka" help:"Move the jobs of a Kafka or a stopped \"belfry up\" to a Kafka."`
	Recover    recoverCmd                `cmd:"" group:"kafka" help:"Recover the jobs of a lost Kafka from MirrorMaker's copy."`
	Completion kongcompletion.Completion `cmd:"" group:"kafka" help:"Show how to set up completion for a shell."`
}

// operation contains the commands that only need a connection: they show and change
// what is in Kafka.
type operation struct {
	Status statusCmd `cmd:"" group:"jobs" help:"Say whether all jobs are well, also by the exit code."`
	Jobs   jobsCmd   `cmd:"" group:"jobs" help:"List the jobs."`
	Show   showCmd   `cmd:"" group:"jobs" help:"Show a job, and why it fails, waits or is paused."`
	Edit   editCmd   `cmd:"" group:"jobs" help:"Change a job in your editor."`
	Export exportCmd `cmd:"" group:"jobs" help:"Print jobs as a job file."`
	Pause  pauseCmd  `cmd:"" group:"jobs" help:"Pause jobs."`
	Resume resumeCmd `cmd:"" group:"jobs" help:"Resume paused jobs."`
	Delete deleteCmd `cmd:"" group:"jobs" help:"Delete a job."`
	Audit  auditCmd  `cmd:"" group:"jobs" help:"List who changed what."`

	Run      runCmd      `cmd:"" group:"runs" help:"Run jobs now, or at a later time."`
	Timer    timerCmd    `cmd:"" group:"runs" help:"Set, cancel or list timers, each of which runs a job once."`
	Cancel   cancelCmd   `cmd:"" group:"runs" help:"Cancel a run, a chain, or all waiting runs of a job."`
	Runs     runsCmd     `cmd:"" group:"runs" help:"List runs and how they ended."`
	Logs     logsCmd     `cmd:"" group:"runs" help:"Print the output of a run, or of a job's last run."`
	Explain  explainCmd  `cmd:"" group:"runs" help:"Show what happened to each due time of a job, and why."`
	Dead     deadCmd     `cmd:"" group:"runs" help:"List, requeue or discard the dead letters of failed runs."`
	Backfill backfillCmd `cmd:"" group:"runs" help:"Run due times of the past."`
	Repair   repairCmd   `cmd:"" group:"runs" help:"Run what failed or was lost in a job and downstream of it."`
	Chain    chainCmd    `cmd:"" group:"runs" help:"Show or follow the steps of a chain, a backfill or a repair."`
	Notices  noticesCmd  `cmd:"" group:"runs" help:"List notices about jobs, or send a test."`

	MarkSucceeded markSucceededCmd `cmd:"" group:"runs" help:"Let a run count as a success for the jobs that need it."`
	Dismiss       dismissCmd       `cmd:"" group:"runs" help:"Give up the due times that jobs lost by a need."`

	Members membersCmd `cmd:"" group:"kafka" help:"List schedulers and workers, and which shards they own."`
	Topics  topicsCmd  `cmd:"" group:"kafka" help:"Create, list or resize Belfry's topics."`
	Passive passiveCmd `cmd:"" group:"kafka" help:"Keep schedulers from working on this Kafka while another one is in use."`
	Health  healthCmd  `cmd:"" group:"kafka" help:"Check whether a role on this host is ready."`
	Version versionCmd `cmd:"" group:"kafka" help:"Show the version; --version does the same."`
	Help    helpCmd    `cmd:"" group:"kafka" help:"Show the help of a command."`
}

const description = `Belfry is a distributed cron on Apache Kafka.

Flags override BELFRY_* variables, which override belfry.yaml. "belfry up" needs no Kafka, and all other commands use its broker by default.

Exit codes: 0 success, 1 failure, 2 invalid command line, settings or job file, 3 Kafka not reachable, 4 not found, 5 the followed run did not succeed, 6 plan found a difference, 7 and 8 status found errors or warnings, 130 interrupted.`

// keeperWord is the hidden subcommand that a worker starts as its keeper, and shimWord the
// one for a command that outlives the worker. Main checks them first, because they read no
// settings.
const keeperWord, shimWord = "keeper", "shim"

// Main runs the command line in args, which does not include the program's
// name. Workers offer the executors of drivers. It returns the exit code.
func Main(args []string, stdout, stderr io.Writer, drivers executor.Drivers) int {
	if len(args) > 0 && args[0] == keeperWord {
		return keeper.Main(args[1:], stderr, worker.DeathHandler(drivers))
	}
	if len(args) > 0 && args[0] == shimWord {
		return shim.Main(args[1:], stderr)
	}
	g := grammar{general: general{drivers: drivers}}
	return execute(&g, &g.general, args, stdout, stderr)
}

// SchedulerMain is Main of a program that has only schedulers and the commands of
// operation. Without the other roles it is a third smaller.
func SchedulerMain(args []string, stdout, stderr io.Writer) int {
	type schedulerGrammar struct {
		general
		Scheduler schedulerCmd `cmd:"" group:"roles" help:"Run a scheduler."`
		operation
	}
	g := schedulerGrammar{general: general{shared: true}}
	return execute(&g, &g.general, args, stdout, stderr)
}

// execute parses args with the grammar all, which contains g, and runs the command.
func execute(all any, g *general, args []string, stdout, stderr io.Writer) int {
	args = cloned(args)
	if len(args) == 0 {
		args = []string{"--help"}
	}
	if args[0] == "--version" { // not a flag of the grammar, where it would be one of every command
		args[0] = "version"
	}
	exited := -1
	k, err := parser(all, args[0], stdout, stderr, func(code int) { exited = max(code, 0) })
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "belfry:", err)
		return exitFailed
	}
	if os.Getenv("COMP_LINE") != "" {
		kongcompletion.Register(k, kongcompletion.WithPredictor("file", complete.PredictFiles("*")))
		return exitOK
	}
	if filepath.IsAbs(os.Getenv(executor.OutputVariable)) { // a job with outputs calls belfry; its file is no format
		_ = os.Unsetenv(executor.OutputVariable) // fails only for an invalid name
	}
	parsed, err := k.Parse(args)
	if exited >= 0 { // after --help
		return exited
	}
	if err != nil {
		return complain(render.NewScreen(stderr), usageError(withUsageHint(err, args)))
	}
	ctx, stop := interruptible()
	defer stop()
	s := newSession(g, stdout, stderr)
	defer s.progress.Stop()
	s.output = outputOf(parsed)
	if err := useZones(g.Zones); err != nil {
		return complain(s.err, usageError(err))
	}
	for _, doubt := range g.doubts {
		s.log.Warn("unsafe setting", "what", doubt)
	}
	if err := s.checkTypedFlags(parsed); err != nil {
		return complain(s.err, usageError(err))
	}
	s.secrets, s.drivers = jobSecrets(), g.drivers
	if err := hideSecrets(args); err != nil {
		s.log.Warn("the commands of this user can read the password", "error", err)
	}
	parsed.BindTo(ctx, (*context.Context)(nil))
	err = parsed.Run(s)
	s.progress.Stop()
	if exited >= 0 { // after completion
		return exited
	}
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return exitInterrupted
	}
	return complain(s.err, err)
}

// cloned copies arguments, because hideSecrets overwrites their memory.
func cloned(args []string) []string {
	own := make([]string, 0, len(args))
	for _, arg := range args {
		own = append(own, strings.Clone(arg))
	}
	return own
}

// interruptible returns a context that ends with the first SIGINT or SIGTERM.
// The second one ends the process.
func interruptible() (context.Context, func()) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() {
		// The default action is not enough: a shell has the commands that a script
		// starts with & ignore SIGINT.
		again := make(chan os.Signal, 1)
		signal.Notify(again, os.Interrupt, syscall.SIGTERM)
		stop()
		<-again
		os.Exit(exitInterrupted)
	})
	return ctx, stop
}

// complain prints the error and returns its exit code.
func complain(stderr io.Writer, err error) int {
	if err == nil {
		return exitOK
	}
	err = explain(err)
	code := exitCode(err)
	message := err.Error()
	if code == exitUnreachable && !errors.As(err, new(*client.UnreachableError)) && !errors.As(err, new(*client.ProblemError)) &&
		!errors.As(err, new(*kafka.CredentialError)) && !errors.Is(err, errJoinAddress) {
		message += "\n  Set the address with --brokers or BELFRY_BROKERS, or start \"belfry up\", which includes a broker."
	}
	if errors.As(err, new(*kgo.ErrFirstReadEOF)) {
		message += "\n  The broker probably requires SASL. For the service belfry-up, use sudo. The secret of the one in \"belfry up\" is in its data folder: " +
			"--sasl-mechanism SCRAM-SHA-256 --sasl-user belfry --sasl-password-file belfry-data/secret"
	}
	if _, list := asProblems(err); !list {
		message = indented(message)
	}
	if message != "" {
		_, _ = fmt.Fprintln(stderr, "belfry: "+strings.TrimSpace(message))
	}
	return code
}

// indented indents all lines except the first. Text quoted in an error may
// contain line breaks and must not look like a message of its own.
func indented(message string) string {
	lines := strings.Split(message, "\n")
	for i, line := range lines[1:] {
		lines[i+1] = "  " + strings.TrimLeft(line, " ")
	}
	return strings.Join(lines, "\n")
}
