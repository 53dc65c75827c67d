package roles

import "github.com/belfry-cron/belfry/internal/worker/executor"

// kubernetesFlags say where a worker creates Kubernetes Jobs. Without them it creates none.
type kubernetesFlags struct {
	Kubeconfig string `xor:"kubernetes" placeholder:"FILE" predictor:"file" env:"BELFRY_KUBECONFIG" help:"Run jobs with \"kubernetes\", and create their Jobs in the current context of this file. The policy must list their namespaces."`
	InCluster  bool   `xor:"kubernetes" env:"BELFRY_IN_CLUSTER" help:"Like --kubeconfig, but use the service account of the worker's pod."`
}

func (f *kubernetesFlags) kubernetes() executor.KubernetesSettings {
	return executor.KubernetesSettings{Kubeconfig: f.Kubeconfig, InCluster: f.InCluster}
}
