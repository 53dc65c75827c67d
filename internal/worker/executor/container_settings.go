package executor

import "github.com/belfry-cron/belfry/internal/core/job"

// ContainerSettings is what the flags say to the executor of containers.
type ContainerSettings struct {
	// Socket is the path of the engine's unix socket. Without it there are no containers.
	Socket string

	// Resources are the limits of runs that do not set their own. With RequireLimits a run
	// fails to start if the engine cannot set one of its limits.
	Resources     job.Resources
	RequireLimits bool

	// Setuid lets programs such as sudo gain privileges inside a container.
	Setuid bool
}
