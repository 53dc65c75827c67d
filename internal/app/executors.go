package app

import (
	"context"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// openExecutors opens the executors that the workers of this process share.
func (n *process) openExecutors(ctx context.Context, rules Rules, up bool) (err error) {
	n.executors, err = n.Drivers.Open(ctx, false, executor.Host{
		Name: n.Name, Keeper: n.Keeper, Registry: n.Registry, Log: n.Log, Policy: rules.Policy, Up: up, Settings: n.Settings,
		Kafka: n.Kafka, Names: n.Names,
	})
	n.stack.push("executors", func(context.Context) error { return n.executors.Close() })
	return err
}
