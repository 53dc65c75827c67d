package job

import "time"

// Kind is the name of an executor.
type Kind string

// The kinds of commands have the names of their isolations, the others those of their fields.
const (
	KindExec            = Kind(IsolationExec)
	KindMicroVM         = Kind(IsolationMicroVM)
	KindContainer       = Kind(IsolationContainer)
	KindHTTP       Kind = "http"
	KindKafka      Kind = "kafka"
	KindKubernetes Kind = "kubernetes"
)

// Properties is what other packages need to know of a kind, so that they do not ask for it by name.
// What depends on a worker's host is in run.Capabilities.
type Properties struct {
	// Call says that an action runs nothing on the worker's host. It has no command.
	Call bool
	// Transactional says that an action and the report of its end are one Kafka transaction, so that
	// a lost attempt has done nothing.
	Transactional bool
	// Location is set if attempts go on without their worker and another one can adopt them. It returns
	// where that worker finds them.
	Location func(*Action) string
	// StopCommand is set with Location. It returns the command that ends such an attempt without a worker.
	StopCommand func(a *Action, runID string) string
	// DefaultTimeout applies to a job without a timeout. Zero means no limit.
	DefaultTimeout time.Duration
	// WorkerNeeds is what a worker must be started with to offer the kind, or "" if each one does.
	WorkerNeeds string

	// A job that sets a field which is not for the kind gets unusedHint, and unusedWhy if there is more to say.
	unusedWhy, unusedHint string
}

// Properties declares the kinds. An unknown one counts as a command in some isolation.
func (k Kind) Properties() Properties {
	command := Properties{unusedWhy: "is only for a container", unusedHint: "add isolation: container"}
	call := Properties{Call: true, unusedHint: "remove it; it is for commands"}
	switch k {
	case KindExec:
	case KindMicroVM:
		command.WorkerNeeds = "--microvm"
	case KindContainer:
		return Properties{
			WorkerNeeds: "--container-socket",
			unusedWhy:   "a container is removed when its run ends or its worker exits", unusedHint: "remove it",
		}
	case KindHTTP:
		call.DefaultTimeout = DefaultHTTPTimeout
		return call
	case KindKafka:
		call.Transactional, call.WorkerNeeds = true, "a --policy that lists topics"
		return call
	case KindKubernetes:
		return Properties{
			Call: true, Location: func(a *Action) string { return a.Kubernetes.Namespace }, WorkerNeeds: "--kubeconfig or --in-cluster",
			StopCommand: func(a *Action, runID string) string {
				return "kubectl delete job --namespace " + a.Kubernetes.Namespace + " --selector belfry/run=" + runID
			},
			unusedHint: "remove it; the CronJob's template describes the pod",
		}
	}
	return command
}

// IsCall is short for Properties().Call.
func (k Kind) IsCall() bool { return k.Properties().Call }

// Transactional is short for Properties().Transactional.
func (k Kind) Transactional() bool { return k.Properties().Transactional }
