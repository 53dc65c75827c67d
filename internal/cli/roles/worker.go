package roles

import (
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// WorkerCmd is "belfry worker".
type WorkerCmd struct {
	Cluster            string `placeholder:"NAME" env:"BELFRY_CLUSTER" help:"Cluster whose runs the worker executes; required without --join."`
	Join               string `placeholder:"FILE" predictor:"file" env:"BELFRY_JOIN" help:"Take the name, the cluster and the connection from this file from \"belfry host add\"; - is the standard input."`
	Temporary          bool   `env:"BELFRY_TEMPORARY" help:"For autoscaled machines: once this worker stops, jobs do not wait for it to come back. Several such workers can share one --join file."`
	Queue              string `enum:"runs,retries,both" default:"both" env:"BELFRY_QUEUE" help:"Which runs to execute: runs (first attempts), retries or both."`
	cmdutil.Connection `set:"wait=2m"`
	role
	slotFlags
	containerFlags
	kubernetesFlags
	cmdutil.MachineFlags
	commandFlags
	callFlags
	telemetryFlags
	AllowRoot bool `env:"BELFRY_ALLOW_ROOT" help:"Run commands as root if the worker runs as root. Otherwise, commands of jobs without a user run as nobody."`
	AllowSudo bool `env:"BELFRY_ALLOW_SUDO" help:"Let commands gain privileges with sudo and other setuid programs."`
}

func (WorkerCmd) Help() string {
	return "Any number of workers share a cluster's runs. A worker that is stopped returns the runs that it has not started and lets the others finish.\n\n" +
		"Examples:\n\n    belfry worker --cluster cluster-a --slots 16 --label disk=ssd\n    belfry worker --cluster cluster-a --queue retries --retry-slots 4\n    belfry worker --join web1.join"
}

// Validate is called by kong, which does not call it for embedded structs if there
// are several.
func (c *WorkerCmd) Validate() error {
	if c.Cluster == "" && c.Join == "" {
		return errors.New("missing flags: --cluster=NAME or --join=FILE")
	}
	return c.slotFlags.Validate()
}

// Run runs a worker until it is interrupted.
func (c *WorkerCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	telemetry, err := c.openTelemetry(ctx, s)
	if err != nil {
		return err
	}
	defer telemetry.close()
	join, err := c.join(s)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	release, err := c.claimName("worker-" + cmdutil.Hostname() + "-" + c.Cluster)
	if err != nil {
		return err
	}
	defer release()
	node, err := c.node(s, &c.Connection, c.Name)
	if err != nil {
		return err
	}
	if join != nil {
		node.Join, node.Kafka = join, node.Kafka.Joined(join)
	}
	if err := c.configureCalls(&node.Settings); err != nil {
		return err
	}
	node.Settings.Kubernetes = c.kubernetes()
	if node.Settings.MicroVM, err = c.Machines(); err != nil {
		return err
	}
	commands, err := c.commands(s)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	commands.OutputLog, commands.Tracer = telemetry.outputLog, telemetry.tracer
	commands.Privileged, commands.Setuid = c.AllowRoot, c.AllowSudo
	if node.Settings.Container, err = c.containers(&commands); err != nil {
		return err
	}
	lines := newLines(s, c.Quiet)
	lines.tracer = telemetry.tracer
	err = app.Worker(ctx, app.WorkerOptions{
		Process: node, Cluster: c.Cluster, Queues: c.queues(),
		Slots: c.Slots, RetrySlots: c.RetrySlots, HeavySlots: c.HeavySlots, CallSlots: c.CallSlots, Limits: c.limits,
		Labels: c.labels, Temporary: c.Temporary, Drain: c.Drain, Commands: commands,
		OnEvent: lines.ran,
	})
	ofPart := errors.As(err, new(*lifecycle.PartError))
	if join != nil && !ofPart && cmdutil.ExitCode(err) == cmdutil.ExitUnreachable {
		return cmdutil.WithExitCode(cmdutil.ExitUnreachable, fmt.Errorf("%s\n%w", err.Error(), cmdutil.ErrJoinAddress))
	}
	return err
}

func (c *WorkerCmd) queues() []run.Queue {
	switch c.Queue {
	case "runs":
		return []run.Queue{run.QueueRuns}
	case "retries":
		return []run.Queue{run.QueueRetries}
	}
	return []run.Queue{run.QueueRuns, run.QueueRetries}
}
