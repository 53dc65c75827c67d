package worker

import (
	"cmp"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/worker/claiming"
	"github.com/belfry-cron/belfry/internal/worker/control"
	"github.com/belfry-cron/belfry/internal/worker/cpuuse"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
	"github.com/belfry-cron/belfry/internal/worker/heartbeats"
	"github.com/belfry-cron/belfry/internal/worker/loop"
	"github.com/belfry-cron/belfry/internal/worker/output"
	"github.com/belfry-cron/belfry/internal/worker/reporting"
	"github.com/belfry-cron/belfry/internal/worker/running"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// wire creates the parts of the worker from the bottom layer up, and gives each what it uses. It starts nothing.
// The executors must be open, and the partition counts known.
func (w *worker) wire(lanes int) error {
	reporter := w.newReporter()
	out := w.newOutput()
	daemons := status.OpenDaemons(status.DaemonsFile(w.topics.Installation, w.o.Name), w.o.Log)
	heartbeater, err := w.newHeartbeater(lanes, out, daemons)
	if err != nil {
		return err
	}
	w.heartbeater = heartbeater
	w.runner = w.newRunner(reporter, out, daemons)
	w.follower = w.newFollower(reporter)
	w.claimers = w.newClaimers(reporter, heartbeater)
	w.loop = w.newLoop(lanes, reporter, heartbeater, w.runner)
	return nil
}

func (w *worker) newReporter() *reporting.Reporter {
	return reporting.New(reporting.Config{
		Writer:        w.reports,
		EventsTopic:   w.o.Names.Events(),
		DeadTopic:     &w.topics.Dead,
		OnEvent:       w.o.OnEvent,
		Self:          w.self,
		Inbox:         w.inbox,
		LastHeartbeat: w.lastHeartbeat,
		Metrics:       w.metrics,
		Log:           w.o.Log,
	})
}

func (w *worker) newOutput() *output.Writer {
	commands := &w.o.Commands
	return output.NewWriter(output.Config{
		Kafka:   w.outputs,
		Topic:   &w.topics.Output,
		Max:     cmp.Or(commands.MaxOutput, output.DefaultMax),
		Budget:  cmp.Or(commands.OutputBudget, max(output.DefaultBudget, commands.MaxOutput)),
		Self:    w.self,
		Metrics: w.metrics,
		Log:     w.o.Log,
	})
}

func (w *worker) newHeartbeater(lanes int, out *output.Writer, daemons *status.Daemons) (*heartbeats.Heartbeater, error) {
	o := &w.o
	fixed := member.Heartbeat{
		ID: o.Name, Role: member.RoleWorker, Host: o.Host, Version: o.Version, Zones: o.Zones, StartedAt: w.self.StartedAt.UTC().Round(0),
		Lanes: lanes, Cluster: o.Cluster, Reads: job.NewestVersion, Labels: o.Labels, Temporary: o.Temporary, CallExecutors: o.callKinds(), ChecksStarts: true,
	}
	return heartbeats.New(heartbeats.Config{
		Kafka:         o.Kafka,
		Topic:         o.Names.Members(),
		Fixed:         fixed,
		SlowWhenIdle:  o.SlowWhenIdle,
		Self:          w.self,
		Executors:     o.Executors,
		Queues:        w.status.Queues,
		Summary:       &w.status.Summary,
		Output:        out,
		Daemons:       daemons,
		Acks:          &w.status.Acks,
		Inbox:         w.inbox,
		LastHeartbeat: w.lastHeartbeat,
		Metrics:       w.metrics,
		Log:           o.Log,
	})
}

func (w *worker) newRunner(reporter *reporting.Reporter, out *output.Writer, daemons *status.Daemons) *running.Runner {
	o, commands := &w.o, &w.o.Commands
	shims := running.ShimConfig{
		Owner:     shim.Owner{Installation: w.topics.Installation, Worker: o.Name},
		Command:   o.Shim,
		Keeper:    o.Keeper,
		Exec:      commands.execSettings(),
		Successor: o.Successor,
	}
	return running.New(running.Config{
		Executors:           o.Executors,
		Policy:              commands.Rules.Policy,
		Secrets:             &commands.Secrets,
		OnClientCertificate: o.OnClientCertificate,
		OnEvent:             o.OnEvent,
		OutputLog:           commands.OutputLog,
		Tracer:              commands.Tracer,
		Shims:               shims,
		Acks:                &w.status.Acks,
		Control:             &w.status.Control,
		Self:                w.self,
		Commands:            &w.status.Commands,
		Daemons:             daemons,
		Inbox:               w.inbox,
		LastHeartbeat:       w.lastHeartbeat,
		Reporter:            reporter,
		Output:              out,
		Metrics:             w.metrics,
		Log:                 o.Log,
	})
}

func (w *worker) newFollower(reporter *reporting.Reporter) *control.Follower {
	return control.NewFollower(control.Config{
		Kafka:        w.o.Kafka,
		Client:       w.client,
		Topic:        &w.topics.Control,
		Cluster:      w.o.Cluster,
		SlowWhenIdle: w.o.SlowWhenIdle,
		Self:         w.self,
		Progress:     &w.status.Control,
		Inbox:        w.inbox,
		Reporter:     reporter,
		Metrics:      w.metrics,
		Log:          w.o.Log,
	})
}

func (w *worker) newClaimers(reporter *reporting.Reporter, heartbeater *heartbeats.Heartbeater) *claiming.Claimers {
	o := &w.o
	shared, ready := w.status, o.Ready
	return claiming.New(claiming.Config{
		Kafka:         o.Kafka,
		Names:         o.Names,
		Cluster:       o.Cluster,
		Shards:        o.Shards,
		Successor:     o.Successor,
		Rules:         o.Commands.Rules,
		Executors:     o.Executors,
		OnEvent:       o.OnEvent,
		Limits:        o.Commands.Room.Run,
		Client:        w.client,
		Reports:       w.reports,
		Queues:        shared.Queues,
		Joined:        func() { shared.Join(ready) },
		HeartbeatSoon: heartbeater.Soon,
		Self:          w.self,
		Acks:          &shared.Acks,
		Drain:         &shared.Drain,
		Inbox:         w.inbox,
		Reporter:      reporter,
		Metrics:       w.metrics,
		Log:           o.Log,
	})
}

func (w *worker) newLoop(lanes int, reporter *reporting.Reporter, heartbeater *heartbeats.Heartbeater, runner *running.Runner) *loop.Loop {
	o := &w.o
	state := claim.New(claim.Config{
		Name: o.Name, Cluster: o.Cluster, Slots: o.Slots, RetrySlots: o.RetrySlots, HeavySlots: o.HeavySlots, CallSlots: o.CallSlots,
		Limits: o.Limits, Lanes: lanes, Labels: o.Labels, Executors: o.capabilities(), Room: o.Commands.Room,
	})
	return loop.New(loop.Config{
		Cluster:     o.Cluster,
		Executors:   o.Executors,
		DrainTime:   o.Drain,
		LockedOut:   o.LockedOut,
		OnEvent:     o.OnEvent,
		Control:     &w.status.Control,
		Drain:       &w.status.Drain,
		Summary:     &w.status.Summary,
		Self:        w.self,
		Inbox:       w.inbox,
		Metrics:     w.metrics,
		Log:         o.Log,
		Runner:      runner,
		Reporter:    reporter,
		Heartbeater: heartbeater,
		Meter:       cpuuse.NewMeter(o.Commands.Room.CPU, o.Executors),
	}, state)
}
