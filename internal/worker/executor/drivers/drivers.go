package drivers

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/container"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/internal/worker/executor/httpcall"
	"github.com/belfry-cron/belfry/internal/worker/executor/kubernetes"
	"github.com/belfry-cron/belfry/internal/worker/executor/message"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm"
)

// All returns the table, one line for each kind.
func All() executor.Drivers {
	return executor.Drivers{
		job.KindExec:       {Open: exec.Open, Check: exec.Check, PerWorker: true}, // its keeper stands for one worker
		job.KindMicroVM:    {Open: microvm.Open, Plan: microvm.Plan, Metrics: microvm.Metrics, Flag: "--microvm"},
		job.KindContainer:  {Open: container.Open, Plan: container.Plan, Metrics: container.Metrics, Flag: "--container-socket", Cleanup: container.Cleanup},
		job.KindHTTP:       {Open: httpcall.Open, Metrics: httpcall.Metrics, Describe: httpcall.Describe},
		job.KindKubernetes: {Open: kubernetes.Open, Plan: kubernetes.Plan, Metrics: kubernetes.Metrics, Flag: "--kubeconfig"},
		job.KindKafka:      {Open: message.Open, Metrics: message.Metrics, Describe: message.Describe},
	}
}
