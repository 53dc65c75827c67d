package roles

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// containerFlags say how a worker runs containers.
type containerFlags struct {
	ContainerSocket string `placeholder:"FILE" predictor:"file" env:"BELFRY_CONTAINER_SOCKET" help:"Run jobs with \"isolation: container\" through this Docker or Podman socket, such as /run/docker.sock."`
}

// containers returns the settings of containers, which have the defaults and rights of commands.
func (f *containerFlags) containers(c *app.Commands) (executor.ContainerSettings, error) {
	s := executor.ContainerSettings{Resources: c.Room.Run, RequireLimits: c.RequireLimits, Setuid: c.Setuid}
	socket := strings.TrimPrefix(f.ContainerSocket, "unix://") // as in DOCKER_HOST
	switch {
	case f.ContainerSocket == "":
		return s, nil
	case socket == "" || strings.Contains(socket, "://"):
		return s, cmdutil.UsageError(fmt.Errorf("--container-socket %s: expected the path of a unix socket on this host", f.ContainerSocket))
	}
	var err error
	s.Socket, err = filepath.Abs(socket)
	return s, err
}
