package app

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// openExecutors opens the executors that the workers of this process share. up is nil unless it is belfry up.
func (n *process) openExecutors(ctx context.Context, rules Rules, up *UpOptions) error {
	installation, err := n.installation(ctx)
	if err != nil {
		return err
	}
	dir := ""
	if up != nil && up.Dir != "" {
		if dir, err = filepath.Abs(up.Dir); err != nil {
			return err
		}
	}
	host := executor.Host{
		Name: n.Name, Keeper: n.Keeper, Registry: n.Registry, Log: n.Log, Policy: rules.Policy, Up: up != nil, Settings: n.Settings,
		Kafka: n.Kafka, Names: n.Names, Installation: installation, DataDir: dir, Instance: rand.Text(),
	}
	n.executors, err = n.Drivers.Open(ctx, false, host)
	n.stack.push("executors", func(context.Context) error { return n.executors.Close() })
	if err != nil {
		return err
	}
	for kind, d := range n.Drivers {
		if d.Plan == nil {
			continue
		}
		plan, err := d.Plan(host)
		if err != nil {
			return err
		}
		if plan != nil {
			deferred := executor.Defer(*plan)
			n.executors[kind] = deferred
			n.parts.open(ctx, n.stack, executorPart(kind, d.Open, host, deferred, plan.Setting))
		}
	}
	return n.parts.await(ctx)
}

// executorPatience leaves time to boot a virtual machine.
const executorPatience = 30 * time.Second

// executorPart opens an executor that depends on a service. The workers report its health.
func executorPart(kind job.Kind, open executor.Opener, host executor.Host, deferred *executor.Deferred, setting []string) part {
	return part{
		partKind: kindOf(string(kind)), setting: setting, isOutage: executor.IsNoAnswer, patience: executorPatience,
		try: func(ctx context.Context, _ *roles) error {
			if deferred.IsOpen() {
				return alreadyReported(deferred.Health())
			}
			h, registry := host, &removable{Registerer: host.Registry}
			h.Registry = registry
			e, err := open(ctx, h)
			if err != nil {
				registry.remove() // the next try registers the same metrics
			}
			deferred.Set(e, err)
			return alreadyReported(err)
		},
	}
}

// identifyTraces tells the tracer, if there is one, which installation its runs belong to.
func (n *process) identifyTraces(ctx context.Context, c Commands) (err error) {
	if c.Tracer != nil {
		c.Tracer.Installation, err = n.installation(ctx)
	}
	return err
}

// installation returns executor.Host.Installation, which also goes into the IDs of traces.
// Kafka gives each new topic a random ID.
func (n *process) installation(ctx context.Context) (string, error) {
	name := n.Names.Members()
	members, err := metadata.DescribeTopic(ctx, n.client, name)
	if err != nil {
		return "", fmt.Errorf("looking up topic %s: %w", name, err)
	}
	sum := sha256.Sum256([]byte(name + members.ID.String()))
	return hex.EncodeToString(sum[:4]), nil
}
