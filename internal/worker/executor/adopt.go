package executor

import (
	"context"
	"time"
)

// Lease tells an executor whose attempts are Adoptable whether an attempt is this worker's alone.
// The zero value stands for a first dispatch that is never taken away.
type Lease struct {
	// Takeover says that another worker may have started the attempt, at NotBefore or later.
	Takeover  bool
	NotBefore time.Time

	// Expired reports whether the shard may have given the attempt to another worker. Once it is
	// true, it stays so. The executor must then change nothing, and report state lost with
	// run.ReasonOutOfTouch.
	Expired func() bool
}

// Releaser is an Executor that keeps the result of an attempt for a worker that may adopt it.
type Releaser interface {
	// Release removes what is left of a. The worker calls it when Kafka has the outcome, unless
	// another worker may still look for the attempt.
	Release(ctx context.Context, a Attempt) error
}

// KubernetesSettings names the API server of a worker. If it is zero, there is none.
type KubernetesSettings struct {
	Kubeconfig string
	InCluster  bool
}
