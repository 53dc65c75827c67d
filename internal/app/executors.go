package app

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"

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
	n.executors, err = n.Drivers.Open(ctx, false, executor.Host{
		Name: n.Name, Keeper: n.Keeper, Registry: n.Registry, Log: n.Log, Policy: rules.Policy, Up: up != nil, Settings: n.Settings,
		Kafka: n.Kafka, Names: n.Names, Installation: installation, DataDir: dir,
	})
	n.stack.push("executors", func(context.Context) error { return n.executors.Close() })
	return err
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
