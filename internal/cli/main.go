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
	"sync"
	"syscall"
	"time"

	kongcompletion "github.com/jotaen/kong-completion"
	"github.com/posener/complete"

	"github.com/belfry-cron/belfry/internal/app/resources"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/jobs"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/cli/roles"
	"github.com/belfry-cron/belfry/internal/cli/runs"
	"github.com/belfry-cron/belfry/internal/cli/system"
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
	Zones     string     `group:"common" placeholder:"FILE|DIR" predictor:"file" env:"BELFRY_ZONES" help:"Read time zones from a zoneinfo.zip or a folder such as /usr/share/zoneinfo instead of the built-in data. Use the same for all Belfry processes."`

	HelpAll helpAllFlag `group:"common" help:"Show the help with all commands and flags."`

	shared bool    // whether the settings file is also that of other roles' programs
	doubts []error // warnings about the settings file, to be logged
	linked Linked
}

// grammar defines the whole command line for kong.
type grammar struct {
	general

	Up        roles.UpCmd        `cmd:"" group:"roles" help:"Run everything in one process, with an embedded broker."`
	Scheduler roles.SchedulerCmd `cmd:"" group:"roles" help:"Run a scheduler."`
	Worker    roles.WorkerCmd    `cmd:"" group:"roles" help:"Run a worker of one cluster."`
	Server    roles.ServerCmd    `cmd:"" group:"roles" help:"Run a server with the web interface and the API."`

	Init     jobs.InitCmd     `cmd:"" group:"jobs" help:"Write a small job file to start from."`
	Apply    jobs.ApplyCmd    `cmd:"" group:"jobs" help:"Add, change and delete jobs to match job files."`
	Validate jobs.ValidateCmd `cmd:"" group:"jobs" help:"Check job files."`
	Try      roles.TryCmd     `cmd:"" group:"jobs" help:"Run one job from a file on this machine, without an installation."`
	Next     jobs.NextCmd     `cmd:"" group:"jobs" help:"Show the next due times of jobs."`
	Plan     jobs.PlanCmd     `cmd:"" group:"jobs" help:"Show which due times a file would add, move or remove."`
	Graph    jobs.GraphCmd    `cmd:"" group:"jobs" help:"Show job dependencies, as text or Mermaid."`
	Import   jobs.ImportCmd   `cmd:"" group:"jobs" help:"Convert crontabs, systemd timers or CronJobs into a job file."`

	operation

	Key        jobs.KeyCmd               `cmd:"" group:"jobs" help:"Create keys to sign jobs with."`
	Policy     jobs.PolicyCmd            `cmd:"" group:"jobs" help:"Check jobs against the policy of a worker."`
	Open       system.OpenCmd            `cmd:"" group:"kafka" help:"Print a one-time URL of the web interface of a running \"belfry up\"."`
	Token      system.TokenCmd           `cmd:"" group:"kafka" help:"Create, list, rotate or revoke tokens for servers."`
	Host       system.HostCmd            `cmd:"" group:"kafka" help:"Add, list, renew or remove the hosts that run jobs."`
	ACLs       system.ACLsCmd            `cmd:"" name:"acls" group:"kafka" help:"Print or grant the minimum Kafka rights of a role."`
	Image      system.ImageCmd           `cmd:"" group:"kafka" help:"Pull, list or remove the images for virtual machines on this host."`
	Doctor     system.DoctorCmd          `cmd:"" group:"kafka" help:"Find problems and say how to fix them."`
	Salvage    system.SalvageCmd         `cmd:"" group:"kafka" help:"Recover what is intact in a damaged data folder of \"belfry up\"."`
	Backup     system.BackupCmd          `cmd:"" group:"kafka" help:"Back up the data of \"belfry up\" to a file, even while it runs."`
	Restore    system.RestoreCmd         `cmd:"" group:"kafka" help:"Restore the data folder of \"belfry up\" from a backup."`
	Move       system.MoveCmd            `cmd:"" group:"kafka" help:"Move all jobs to a new Kafka, from an old one or a stopped \"belfry up\"."`
	Recover    system.RecoverCmd         `cmd:"" group:"kafka" help:"Recover the jobs of a lost Kafka from MirrorMaker's copy."`
	Manual     manualCmd                 `cmd:"" group:"kafka" help:"Print or search the manual."`
	Completion kongcompletion.Completion `cmd:"" group:"kafka" help:"Show how to set up completion for a shell."`
}

// operation contains the commands that only need a connection: they show and change
// what is in Kafka.
type operation struct {
	Status jobs.StatusCmd `cmd:"" group:"jobs" help:"Show a summary of job health."`
	Jobs   jobs.ListCmd   `cmd:"" group:"jobs" help:"List the jobs."`
	Show   jobs.ShowCmd   `cmd:"" group:"jobs" help:"Show a job, and why it fails, waits or is paused."`
	Edit   jobs.EditCmd   `cmd:"" group:"jobs" help:"Change a job in your editor."`
	Export jobs.ExportCmd `cmd:"" group:"jobs" help:"Print jobs as a job file."`
	Pause  jobs.PauseCmd  `cmd:"" group:"jobs" help:"Pause jobs."`
	Resume jobs.ResumeCmd `cmd:"" group:"jobs" help:"Resume paused jobs."`
	Skip   jobs.SkipCmd   `cmd:"" group:"jobs" help:"Skip the next due time of jobs."`
	Mute   jobs.MuteCmd   `cmd:"" group:"jobs" help:"Mute the notifications of jobs for a while."`
	Delete jobs.DeleteCmd `cmd:"" group:"jobs" help:"Delete a job."`
	Audit  jobs.AuditCmd  `cmd:"" group:"jobs" help:"List who changed what."`

	Run      runs.RunCmd      `cmd:"" group:"runs" help:"Run jobs now, or at a later time."`
	Timer    runs.TimerCmd    `cmd:"" group:"runs" help:"Set, cancel or list timers, each of which runs a job once."`
	Cancel   runs.CancelCmd   `cmd:"" group:"runs" help:"Cancel a run, a group of runs (chain), or all waiting runs of a job."`
	Runs     runs.ListCmd     `cmd:"" group:"runs" help:"List runs and how they ended."`
	Logs     runs.LogsCmd     `cmd:"" group:"runs" help:"Print the output of a run, or of a job's last run."`
	Explain  runs.ExplainCmd  `cmd:"" group:"runs" help:"Show what happened to each due time of a job, and why."`
	Dead     runs.DeadCmd     `cmd:"" group:"runs" help:"List, requeue or discard dead letters (runs that failed for good)."`
	Backfill runs.BackfillCmd `cmd:"" group:"runs" help:"Run a job for a period in the past."`
	Repair   runs.RepairCmd   `cmd:"" group:"runs" help:"Rerun the failed or skipped runs of a job and its downstream jobs."`
	Chain    runs.ChainCmd    `cmd:"" group:"runs" help:"Show or follow runs that were started together."`
	Report   runs.ReportCmd   `cmd:"" group:"runs" help:"Report how reliable jobs were, by job, cluster or label."`
	Notices  runs.NoticesCmd  `cmd:"" group:"runs" help:"List notices (notifications about jobs), or send a test."`

	MarkSucceeded runs.MarkSucceededCmd `cmd:"" group:"runs" help:"Treat a run as successful for the jobs that depend on it."`
	Dismiss       runs.DismissCmd       `cmd:"" group:"runs" help:"Dismiss runs that were skipped because of a dependency."`

	Members system.MembersCmd `cmd:"" group:"kafka" help:"List schedulers and workers."`
	Clock   system.ClockCmd   `cmd:"" group:"kafka" help:"Continue the jobs that wait after a wrong clock."`
	Drain   system.DrainCmd   `cmd:"" group:"kafka" help:"Stop a worker from starting new runs, for example before a reboot."`
	Undrain system.UndrainCmd `cmd:"" group:"kafka" help:"Let a drained worker start runs again."`
	Topics  system.TopicsCmd  `cmd:"" group:"kafka" help:"Create, list or resize Belfry's topics."`
	Passive system.PassiveCmd `cmd:"" group:"kafka" help:"Mark this Kafka as a standby, on which jobs are not scheduled."`
	Health  system.HealthCmd  `cmd:"" group:"kafka" help:"Check whether a Belfry process on this host is ready."`
	Version system.VersionCmd `cmd:"" group:"kafka" help:"Show the version; --version does the same."`
	Help    helpCmd           `cmd:"" group:"kafka" help:"Show the help of a command."`
}

const description = `Belfry is a distributed cron on Apache Kafka.

Flags override BELFRY_* variables, which override belfry.yaml. "belfry up" has its own Kafka broker built in, and the other commands connect to it by default.

Exit codes: 0 success, 1 failure, 2 invalid command line, settings or job file, 3 Kafka not reachable, 4 not found, 5 the run watched with --follow did not succeed, 6 "belfry plan" found changes, 7 "belfry status" found errors, 8 it found warnings, 130 interrupted.`

// Linked holds the parts of a worker whose libraries the scheduler's program must not link.
type Linked struct {
	Drivers    executor.Drivers
	OpenTracer worker.TracerOpener
}

// Main runs the command line in args, which does not include the program's
// name. Workers offer the executors of drivers. It returns the exit code.
func Main(args []string, stdout, stderr io.Writer, linked *Linked) int {
	if linked == nil {
		linked = &Linked{}
	}
	if len(args) > 0 && args[0] == cmdutil.KeeperWord {
		return keeper.Main(args[1:], stderr, worker.DeathHandler(linked.Drivers))
	}
	if len(args) > 0 && args[0] == cmdutil.ShimWord {
		return shim.Main(args[1:], stderr)
	}
	g := grammar{general: general{linked: *linked}}
	return execute(&g, &g.general, args, stdout, stderr)
}

// SchedulerMain is Main of a program that has only schedulers and the commands of
// operation. Without the other roles it is a third smaller.
func SchedulerMain(args []string, stdout, stderr io.Writer) int {
	type schedulerGrammar struct {
		general
		Scheduler roles.SchedulerCmd `cmd:"" group:"roles" help:"Run a scheduler."`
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
		return cmdutil.ExitFailed
	}
	if os.Getenv("COMP_LINE") != "" {
		kongcompletion.Register(k, kongcompletion.WithPredictor("file", complete.PredictFiles("*")))
		return cmdutil.ExitOK
	}
	if filepath.IsAbs(os.Getenv(executor.OutputVariable)) { // a job with outputs calls belfry; its file is no format
		_ = os.Unsetenv(executor.OutputVariable) // fails only for an invalid name
	}
	parsed, err := k.Parse(args)
	if exited >= 0 { // after --help
		return exited
	}
	_, hasManual := all.(*grammar)
	pointToManual := hasManual && args[0] != "manual"
	if err != nil {
		screen := render.NewScreen(stderr)
		code := cmdutil.Complain(screen, cmdutil.UsageError(cmdutil.WithUsageHint(err, args)))
		if pointToManual {
			offerManual(stderr, screen)
		}
		return code
	}
	s := cmdutil.NewSession(g.LogLevel, g.LogFormat, stdout, stderr)
	if command := parsed.Selected(); command != nil && command.Group != nil && command.Group.Key == "roles" {
		s.QueueLogs()
	}
	flush := sync.OnceValue(func() bool { return s.Flush(cmdutil.FlushWait) })
	defer flush()
	ctx, stop := interruptible(func() { s.Flush(time.Second) })
	defer stop()
	defer s.Progress.Stop()
	s.Output = cmdutil.OutputOf(parsed)
	if err := useZones(g.Zones); err != nil {
		return cmdutil.Complain(s.Err, cmdutil.UsageError(err))
	}
	for _, doubt := range g.doubts {
		s.Log.Warn("unsafe setting", "what", doubt)
	}
	if err := checkTypedFlags(s, parsed); err != nil {
		return cmdutil.Complain(s.Err, cmdutil.UsageError(err))
	}
	s.Secrets = cmdutil.JobSecrets()
	s.Drivers, s.OpenTracer = g.linked.Drivers, g.linked.OpenTracer
	if err := cmdutil.HideSecrets(args); err != nil {
		s.Log.Warn("cannot hide the Kafka password from jobs that run as the same user as Belfry. Run them as another user", "error", err)
	}
	resources.TuneCollector(os.Getenv("GOGC"))
	parsed.BindTo(ctx, (*context.Context)(nil))
	err = parsed.Run(s)
	if err == nil {
		err = s.OutputError()
	}
	s.Progress.Stop()
	if exited >= 0 { // after completion
		return exited
	}
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return cmdutil.ExitInterrupted
	}
	code := cmdutil.Complain(s.Err, s.Annotate(err))
	flushed := flush()
	if pointToManual && flushed {
		offerManual(stderr, s.Err, s.Out)
	}
	return code
}

// cloned copies arguments, because HideSecrets overwrites their memory.
func cloned(args []string) []string {
	own := make([]string, 0, len(args))
	for _, arg := range args {
		own = append(own, strings.Clone(arg))
	}
	return own
}

// interruptible returns a context that ends with the first SIGINT or SIGTERM.
// The second one ends the process, after calling beforeExit.
func interruptible(beforeExit func()) (context.Context, func()) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() {
		// The default action is not enough: a shell has the commands that a script
		// starts with & ignore SIGINT.
		again := make(chan os.Signal, 1)
		signal.Notify(again, os.Interrupt, syscall.SIGTERM)
		stop()
		<-again
		beforeExit()
		os.Exit(cmdutil.ExitInterrupted)
	})
	return ctx, stop
}
