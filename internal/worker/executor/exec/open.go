package exec

import (
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// Open is the executor.Opener of commands on the host.
func Open(_ context.Context, h executor.Host) (executor.Executor, error) {
	s := h.Settings.Exec
	e := New(Options{
		Name: h.Name, Keeper: h.Keeper, Cgroup: true, Registry: h.Registry, Log: h.Log,
		Resources: s.Resources, RequireLimits: s.RequireLimits, DropRoot: s.DropRoot, Sealed: s.Sealed,
	})
	if len(h.Keeper) > 0 {
		e.options.MayBeStopping = watchSIGTERM() // systemd signals the main process first
	}
	if err := e.Limits(); err != nil && s.RequireLimits {
		return nil, errors.Join(fmt.Errorf("worker %s is required to enforce resource limits, but cannot on this host: %w", h.Name, err), e.Close())
	}
	return e, nil
}
