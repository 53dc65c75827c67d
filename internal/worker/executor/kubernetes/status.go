package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// The types below hold what is read of Jobs and pods. Their fields have the names of the API.

type metadata struct {
	Name, UID, ResourceVersion           string
	CreationTimestamp, DeletionTimestamp time.Time
	DeletionGracePeriodSeconds           int32
	Labels, Annotations                  map[string]string
}

type condition struct {
	Type, Status, Reason, Message string
	LastTransitionTime            time.Time
}

type conditions []condition

// find returns the condition of that type and status, or nil.
func (cs conditions) find(kind, status string) *condition {
	if i := slices.IndexFunc(cs, func(c condition) bool { return c.Type == kind && c.Status == status }); i >= 0 {
		return &cs[i]
	}
	return nil
}

type jobObject struct {
	Metadata metadata
	Spec     struct {
		Completions, Parallelism int

		Selector struct{ MatchLabels map[string]string }
		Template struct {
			Spec struct{ TerminationGracePeriodSeconds int32 }
		}
	}
	Status struct{ Conditions conditions }
}

type pod struct {
	Metadata metadata
	Spec     struct{ InitContainers []containerSpec }
	Status   struct {
		Phase, Reason, Message                   string
		Conditions                               conditions
		InitContainerStatuses, ContainerStatuses []container
	}
}

type containerSpec struct{ Name, RestartPolicy string }

type container struct {
	RestartCount int
	Name         string
	State        struct{ Waiting, Running, Terminated *containerState }
}

type containerState struct {
	Reason, Message       string
	ExitCode              int
	StartedAt, FinishedAt time.Time
}

// containers returns the containers of p in the order in which they start.
func (p *pod) containers() []container {
	return slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
}

// isSidecar reports whether the kubelet restarts a container of p until the others have ended.
func (p *pod) isSidecar(name string) bool {
	return slices.Contains(p.Spec.InitContainers, containerSpec{name, "Always"})
}

// active reports whether containers of p may run.
func (p *pod) active() bool { return p.Status.Phase != "Succeeded" && p.Status.Phase != "Failed" }

func (p *pod) deleted() bool { return !p.Metadata.DeletionTimestamp.IsZero() }

// interrupted reports whether p was deleted before its containers had ended.
func (p *pod) interrupted() bool {
	asked := p.Metadata.DeletionTimestamp.Add(-time.Duration(p.Metadata.DeletionGracePeriodSeconds) * time.Second)
	return p.deleted() && slices.ContainsFunc(p.Status.ContainerStatuses, func(c container) bool {
		return c.State.Terminated == nil || c.State.Terminated.FinishedAt.After(asked)
	})
}

// started reports whether a container of p other than its init containers has started.
func (p *pod) started() bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c container) bool {
		return c.State.Running != nil || c.State.Terminated != nil && !c.State.Terminated.StartedAt.IsZero()
	})
}

// culprit returns the container that made p fail, or nil. Sidecars come last, because they are killed
// when the others have ended.
func (p *pod) culprit() (sidecar *container) {
	for _, c := range slices.Concat(p.Status.ContainerStatuses, p.Status.InitContainerStatuses) {
		if c.State.Terminated == nil || c.State.Terminated.ExitCode == 0 {
			continue
		}
		if !p.isSidecar(c.Name) {
			return &c
		}
		sidecar = cmp.Or(sidecar, &c)
	}
	return sidecar
}

// podSelector returns the label selector for the pods of j, whose label has another name before Kubernetes 1.27.
func (j *jobObject) podSelector() string {
	if len(j.Spec.Selector.MatchLabels) == 0 {
		return "batch.kubernetes.io/controller-uid=" + j.Metadata.UID
	}
	return string(member.NewSelector(j.Spec.Selector.MatchLabels))
}

// end returns the condition that decides the result of j, or nil. Its pods may still run. From
// Kubernetes 1.31 on, the first two conditions wait for them, which on a lost node is for ever.
func (j *jobObject) end() *condition {
	for _, kind := range []string{"Complete", "Failed", "SuccessCriteriaMet", "FailureTarget"} {
		if c := j.Status.Conditions.find(kind, "True"); c != nil {
			return c
		}
	}
	return nil
}

// stop is why a worker ends a Job: it cannot start, as failure describes, or else it is cancelled.
type stop struct{ reason, failure string }

// stopped returns why a worker has stopped j; zero if none has.
func (j *jobObject) stopped() stop {
	return stop{shorten(j.Metadata.Annotations[annotationStopped]), shorten(j.Metadata.Annotations[annotationFailure])}
}

func (s stop) outcome() run.Outcome {
	o := run.Outcome{State: run.StateCancelled, ExitCode: run.NoExitCode, Reason: s.reason, StartFailure: s.failure}
	if s.failure != "" {
		o.State = run.StateFailed
	}
	return o
}

// pending returns what keeps a Job from running, or zero. final says that waiting does not help.
func pending(name string, pods []pod) (why stop, final bool) {
	if len(pods) == 0 {
		return stop{run.ReasonPodPending, "Job " + name + " did not get a pod"}, false
	}
	for i := range pods {
		p := &pods[i]
		if p.Status.Phase != "Pending" && p.Status.Phase != "Running" {
			continue
		}
		running := false
		for _, c := range p.containers() {
			running = running || c.State.Running != nil
			w := c.State.Waiting
			if w == nil || w.Reason == "PodInitializing" || c.RestartCount > 0 && p.started() {
				continue
			}
			detail := describe("container "+c.Name, w.Reason, w.Message)
			if strings.Contains(w.Reason, "Image") { // ErrImagePull, ImagePullBackOff, InvalidImageName and others
				return stop{run.ReasonImagePull, detail}, w.Reason == "InvalidImageName" || w.Reason == "ErrImageNeverPull"
			}
			why = cmp.Or(why, stop{run.ReasonPodPending, detail})
		}
		if p.Status.Phase == "Pending" && !running {
			c := cmp.Or(p.Status.Conditions.find("PodScheduled", "False"), &condition{Reason: "Pending"})
			why = cmp.Or(why, stop{run.ReasonPodPending, describe("pod "+p.Metadata.Name, c.Reason, c.Message)})
		}
	}
	return why, false
}

func describe(what, reason, message string) string {
	return shorten(strings.TrimSuffix(fmt.Sprintf("%s: %s: %s", what, reason, message), ": "))
}

// outcomeOf returns the outcome of the finished Job j, without its times, and a line for its
// output, or "".
func outcomeOf(j *jobObject, pods []pod) (o run.Outcome, note string) {
	end := j.end()
	switch {
	case end.Type == "Complete", end.Type == "SuccessCriteriaMet":
		return run.Outcome{State: run.StateSucceeded}, ""
	case j.stopped() != stop{}:
		return j.stopped().outcome(), ""
	case end.Reason == "DeadlineExceeded":
		return run.Outcome{State: run.StateTimedOut, ExitCode: run.NoExitCode, Status: end.Reason}, ""
	}
	for i := range pods {
		if p := &pods[i]; p.Status.Phase == "Failed" && !p.deleted() {
			return failureOf(p)
		}
	}
	return evicted(), podDeleted
}

const podDeleted = "the pod was deleted before it had ended, as happens when a node is drained or lost"

// failureOf is like outcomeOf for a pod that has failed.
func failureOf(p *pod) (o run.Outcome, note string) {
	o = run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode}
	name, status := "pod "+p.Metadata.Name, &p.Status
	switch disrupted := status.Conditions.find("DisruptionTarget", "True"); {
	case status.Reason == "Evicted" && disrupted == nil && strings.Contains(status.Message, " limit"): // its own, of storage
		o.Status, o.Reason = status.Reason, run.ReasonEvicted
		return o, describe(name, status.Reason, status.Message)
	case status.Reason == "Evicted", status.Reason == "Terminated": // the latter by the node's shutdown
		return evicted(), describe(name, status.Reason, status.Message)
	case disrupted != nil:
		return evicted(), describe(name, disrupted.Reason, disrupted.Message)
	case status.Reason == "DeadlineExceeded":
		o.State, o.Status = run.StateTimedOut, status.Reason
		return o, ""
	case status.Reason != "": // the kubelet did not admit it
		o.StartFailure = describe(name, status.Reason, status.Message)
		return o, ""
	}
	if c := p.culprit(); c != nil {
		switch t := c.State.Terminated; t.Reason {
		case "ContainerStatusUnknown", "Unknown": // the node or its runtime has restarted
			return *lost(run.ReasonInterrupted), describe("container "+c.Name, t.Reason, t.Message)
		case "StartError", "ContainerCannotRun":
			o.StartFailure = describe("container "+c.Name, t.Reason, t.Message)
		case "OOMKilled":
			o.ExitCode = t.ExitCode
			executor.Ended(&o, run.ReasonOutOfMemory)
		default:
			o.ExitCode = t.ExitCode
		}
		return o, ""
	}
	o.Status = "pod failed"
	return o, ""
}

func evicted() run.Outcome {
	return run.Outcome{State: run.StateLost, ExitCode: run.NoExitCode, Status: "Evicted", Reason: run.ReasonEvicted}
}
