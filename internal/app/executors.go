package app

import (
	"context"
	"io"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// openers returns the executors that workers share. Each worker opens that of job.KindExec for
// itself, since its keeper stands for that worker alone.
func (o *Node) openers() map[job.Kind]executor.Opener {
	all := map[job.Kind]executor.Opener{job.KindMicroVM: o.MicroVM.Open}
	for kind, d := range o.Drivers {
		all[kind] = d.Open
	}
	return all
}

// openExecutors opens the executors that the workers of this process share.
func (n *process) openExecutors(ctx context.Context, rules Rules, up bool) error {
	n.executors = executor.Table{}
	host := executor.Host{
		Name: n.Name, Keeper: n.Keeper, Registry: n.Registry, Log: n.Log, Policy: rules.Policy, Up: up, Settings: n.Settings,
		Kafka: n.Kafka, Names: n.Names,
	}
	for kind, open := range n.openers() {
		e, err := open(ctx, host)
		if err != nil {
			return err
		}
		if e != nil {
			n.executors[kind] = e
		}
		if closer, ok := e.(io.Closer); ok {
			n.stack.push("executor "+string(kind), func(context.Context) error { return closer.Close() })
		}
	}
	return nil
}
