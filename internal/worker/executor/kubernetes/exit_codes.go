package kubernetes

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// applyExitCodes is like Attempt.ApplyExitCodes for all containers of a Job. Any of them can forbid a retry.
// A success needs them all, and a single pod: Kubernetes stops the other pods when one fails.
func applyExitCodes(codes job.ExitCodes, j *jobObject, pods []pod, o *run.Outcome) {
	if o.State != run.StateFailed || o.Reason != "" || o.ExitCode == run.NoExitCode {
		return
	}
	single := len(pods) == 1 && j.Spec.Completions <= 1 && j.Spec.Parallelism <= 1
	failed := func(c container) bool { return !c.exitedWith(0) && !c.exitedWith(codes.Succeed...) }
	if single && slices.Contains(codes.Succeed, o.ExitCode) && len(pods[0].Status.ContainerStatuses) > 0 && !slices.ContainsFunc(pods[0].Status.ContainerStatuses, failed) {
		o.State = run.StateSucceeded
		return
	}
	for _, p := range pods {
		for _, c := range p.containers() {
			o.Permanent = o.Permanent || c.exitedWith(codes.NoRetry...) && !p.isSidecar(c.Name)
		}
	}
}

// exitedWith reports whether c has ended by itself with one of the codes.
func (c *container) exitedWith(codes ...int) bool {
	t := c.State.Terminated
	return t != nil && slices.Contains([]string{"", "Completed", "Error"}, t.Reason) && !job.IsSignalCode(t.ExitCode) && slices.Contains(codes, t.ExitCode)
}
