package roles

import "github.com/belfry-cron/belfry/internal/worker/executor"

// kubernetesFlags say where a worker creates Kubernetes Jobs. Without them it creates none.
type kubernetesFlags struct {
	Kubeconfig string `xor:"kubernetes" placeholder:"FILE" predictor:"file" env:"BELFRY_KUBECONFIG" help:"Kubeconfig for jobs that have a \"kubernetes\" field. Its current context is used. The --policy file must allow the jobs' namespaces."`
	InCluster  bool   `xor:"kubernetes" env:"BELFRY_IN_CLUSTER" help:"Like --kubeconfig, but use the service account of the worker's pod."`
}

func (f *kubernetesFlags) kubernetes() executor.KubernetesSettings {
	return executor.KubernetesSettings{Kubeconfig: f.Kubeconfig, InCluster: f.InCluster}
}
