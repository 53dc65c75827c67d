package executor

import (
	"crypto/x509"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// Driver is what the rest of the program needs of an executor's package. Packages cli and app get
// drivers from main and import no such package, so that the scheduler's program links none.
type Driver struct {
	Open Opener
	// Metrics describes the executor's metrics, for the catalogue. It may be nil.
	Metrics func() []metric.Desc
	// Flag is the flag without which a worker lacks the executor, or "" if every worker has it.
	Flag string
	// Cleanup is for the keeper. It is nil unless the executor is External.
	Cleanup Cleanup
}

// Drivers holds the drivers of a program.
type Drivers map[job.Kind]Driver

// Settings is what the flags of a worker say to its executors.
type Settings struct {
	Container ContainerSettings
	// CallRoots are the certificates that HTTP calls trust. Nil means the system's.
	CallRoots  *x509.CertPool
	Kubernetes KubernetesSettings
}
