package exec

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// host starts the processes of commands: kept through a keeper, direct from this process.
type host interface {
	// start starts a command, in the given cgroup unless that is nil. The error is the
	// kernel's.
	start(ctx context.Context, s keeper.Spec, cgroup *leaf) (startedChild, error)
	close() error
}

// startedChild is a started command.
type startedChild struct {
	child
	pid int
	at  time.Time
	// launcher is nil unless the process has begun as one.
	launcher *keeper.Launcher
}

// child is a command with its tree.
type child interface {
	// Terminate asks the tree to end. Processes that outlive the command's own are left
	// alone until Kill.
	Terminate()
	Kill()
	// Ended returns a channel that receives one End, once nothing is left of the tree
	// as far as it can be followed.
	Ended() <-chan keeper.End
}

// keeperHost is a host that starts commands through a keeper.
type keeperHost struct{ keeper *keeper.Client }

func (k keeperHost) start(ctx context.Context, s keeper.Spec, cgroup *leaf) (startedChild, error) {
	s.Cgroup = cgroup.file()
	p, err := k.keeper.Command(ctx, s)
	if err != nil {
		return startedChild{}, err
	}
	return startedChild{child: p, pid: p.Pid, at: p.Started}, nil
}

func (k keeperHost) close() error { return k.keeper.Close() }

// launcherHost is a host that starts a command on a network share, by having another host start a keeper.Launcher.
type launcherHost struct {
	host
	argv []string
}

func (l launcherHost) start(ctx context.Context, s keeper.Spec, cgroup *leaf) (startedChild, error) {
	s.Cgroup = cgroup.file()
	launcher, err := keeper.NewLauncher(l.argv, s)
	if err != nil {
		return startedChild{}, err
	}
	child, err := l.host.start(ctx, launcher.Spec, nil) // the launcher enters the cgroup itself
	if err != nil {
		launcher.Close()
		return startedChild{}, err
	}
	launcher.Send()
	child.launcher = launcher
	return child, nil
}
