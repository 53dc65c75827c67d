package workers

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/app/exporter"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// executorTimeout is how long an executor may take to open before it counts as down. It leaves time to boot a virtual machine.
const executorTimeout = 30 * time.Second

// OpenExecutors opens the executors that the workers of this process share, and must be called before the first Start.
// Those that depend on a service, such as a container engine, are optional parts and open in the background.
// inUp says that the process is belfry up, and dataDir is its data folder, or empty.
func (l *Launcher) OpenExecutors(ctx context.Context, inUp bool, dataDir string) error {
	p := l.p
	installation, err := p.Installation(ctx)
	if err != nil {
		return err
	}
	if dataDir != "" {
		dataDir, err = filepath.Abs(dataDir)
		if err != nil {
			return err
		}
	}
	host := executor.Host{
		Name: p.Name, Keeper: p.Options.Keeper, Registry: p.Registry, Log: p.Log, Policy: l.parts.commands.Rules.Policy, Up: inUp,
		Settings: l.parts.settings, Kafka: p.Kafka, Names: p.Names, Installation: installation, DataDir: dataDir, Instance: rand.Text(),
	}
	l.executors, err = p.Options.Drivers.Open(ctx, false, host)
	p.Stack.Push("executors", func(context.Context) error { return l.executors.Close() })
	if err != nil {
		return err
	}
	for kind, driver := range p.Options.Drivers {
		if driver.Plan == nil {
			continue
		}
		plan, err := driver.Plan(host)
		if err != nil {
			return err
		}
		if plan != nil {
			deferred := executor.Defer(*plan)
			l.executors[kind] = deferred
			p.OpenPart(ctx, executorPart(kind, driver.Open, host, deferred, plan.Setting))
		}
	}
	return p.Parts.Await(ctx)
}

// executorPart returns the optional part that opens an executor whose service may be away, and hands it to deferred, which
// stands in for it meanwhile. The workers' heartbeats report its health.
func executorPart(kind job.Kind, open executor.Opener, host executor.Host, deferred *executor.Deferred, setting []string) lifecycle.Part {
	return lifecycle.Part{
		Name: string(kind), Setting: setting, Timeout: executorTimeout,
		Try: func(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
			result := lifecycle.Result{Err: openOrCheck(ctx, open, host, deferred), ReportedElsewhere: true}
			if setting == nil || executor.IsNoAnswer(result.Err) {
				result.Cause = lifecycle.Outage
			}
			return result
		},
	}
}

// openOrCheck opens an executor and hands it to deferred. Once that has succeeded, it returns the executor's health instead.
func openOrCheck(ctx context.Context, open executor.Opener, host executor.Host, deferred *executor.Deferred) error {
	if deferred.IsOpen() {
		return deferred.Health()
	}
	registry := exporter.NewRemovable(host.Registry)
	host.Registry = registry
	opened, err := open(ctx, host)
	if err != nil {
		registry.Remove() // the next try registers the same metrics
	}
	deferred.Set(opened, err)
	return err
}
