package executor

import (
	"context"
	"crypto/x509"
	"errors"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// Driver is what the rest of the program needs of an executor's package. Packages cli and app get
// drivers from main so that the scheduler's program does not link their libraries.
type Driver struct {
	Open Opener
	// Plan is set for an executor that depends on a service. A worker's process then calls Open in the background,
	// until it succeeds. Plan does no I/O, and returns nil if the host is not set up to offer the executor.
	Plan func(Host) (*Plan, error)
	// PerWorker says that each worker of a process opens an executor of its own.
	PerWorker bool
	// Metrics describes the executor's metrics, for the catalogue. It may be nil.
	Metrics func() []metric.Desc
	// Flag is the flag without which a worker lacks the executor, or "" if every worker has it.
	Flag string
	// Cleanup is for the keeper. It is nil unless the executor is External.
	Cleanup Cleanup
	// Describe returns for people what an attempt would send. It is nil if Attempt.DescribeCommand says that.
	Describe func(*Attempt) (string, error)
	// Check returns why an attempt could not start on this machine, without starting it. It may be nil.
	Check func(context.Context, *Attempt) error
}

// Drivers holds the drivers of a program.
type Drivers map[job.Kind]Driver

// Open opens the executors that a worker has for itself, or those that workers share. It leaves out those with a Plan.
func (all Drivers) Open(ctx context.Context, perWorker bool, h Host) (Table, error) {
	opened := Table{}
	for kind, d := range all {
		if d.PerWorker != perWorker || d.Plan != nil {
			continue
		}
		e, err := d.Open(ctx, h)
		if err != nil {
			return nil, errors.Join(err, opened.Close())
		}
		if e != nil {
			opened[kind] = e
		}
	}
	return opened, nil
}

// Close closes the executors that are an io.Closer.
func (t Table) Close() (err error) {
	for _, e := range t {
		err = errors.Join(err, closeExecutor(e))
	}
	return err
}

// Settings is what the flags of a worker say to its executors.
type Settings struct {
	Exec ExecSettings
	// MicroVM is nil for a worker without virtual machines.
	MicroVM   *MicroVMSettings
	Container ContainerSettings
	// CallRoots returns the certificates that HTTP calls trust, which include those in the file CallCA. Nil means the system's.
	CallRoots func() *x509.CertPool
	// CallRootsRead reports whether that file has been read. It may be nil.
	CallRootsRead func() bool
	CallCA        string
	CallProxy     egress.Proxy
	Kubernetes    KubernetesSettings
}

// ExecSettings are the fields of exec.Options that a worker's flags set.
type ExecSettings struct {
	Resources                       job.Resources
	RequireLimits, DropRoot, Sealed bool
}

// MicroVMSettings are the fields of microvm.Options that a worker's flags set.
type MicroVMSettings struct {
	VMM, Jailer, Kernel, Image string
	// ImageDir and ImageLimit are the arguments of image.Open.
	ImageDir   string
	ImageLimit int64
}

// DeathReporter is an executor whose keeper can tell the schedulers that the worker has died.
type DeathReporter interface {
	// SetDeathMessage replaces what the keeper is to send then.
	SetDeathMessage(message []byte)
}
