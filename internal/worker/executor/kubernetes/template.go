package kubernetes

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// ttl is how long Kubernetes keeps a finished Job that no worker deletes.
const ttl = 24 * time.Hour

// The labels and the annotations of a Job. The labels are also on its pods.
const (
	labelRun          = "belfry/run"
	labelInstallation = "belfry/installation"
	annotationJob     = "belfry/job"
	// annotationStopped is the reason for which a worker stopped the Job. If that is a failure,
	// annotationFailure describes it.
	annotationStopped = "belfry/stopped"
	annotationFailure = "belfry/failure"
)

// object is a Kubernetes object or a part of one, with all fields that it came with.
type object = map[string]any

// cronJob is a CronJob, as far as it is needed.
type cronJob struct {
	Spec struct {
		Suspend     bool
		JobTemplate object
	}
}

// jobName returns the name of the Job of an attempt, unless another installation has taken it.
func jobName(id executor.Identity) string {
	return "belfry-" + id.RunID + "-" + strconv.Itoa(id.Attempt)
}

// qualifiedName returns a name that no other installation uses. It is that of the attempt's Secret.
func qualifiedName(id executor.Identity, installation string) string {
	return strings.TrimSuffix(jobName(id)+"-"+installation, "-")
}

// protectFromPruning keeps Argo CD and Flux from deleting a Job that has their labels and is not in Git.
func protectFromPruning(annotations object) {
	delete(annotations, "argocd.argoproj.io/tracking-id")
	annotations["argocd.argoproj.io/sync-options"] = "Prune=false"
	annotations["argocd.argoproj.io/compare-options"] = "IgnoreExtraneous"
	annotations["kustomize.toolkit.fluxcd.io/prune"] = "disabled"
}

// newJob turns the template of c into the Job of a. The Job has no owner, because the CronJob's
// controller would delete it by its history limits.
func newJob(c *cronJob, a *executor.Attempt, name, installation string) (object, error) {
	if len(a.Outputs) > 0 {
		a.OutputFile = outputFile
	}
	env, err := variables(a, qualifiedName(a.Identity, installation))
	if err != nil {
		return nil, err
	}
	j := object{"apiVersion": "batch/v1", "kind": "Job", "spec": c.Spec.JobTemplate["spec"]}
	from, _ := c.Spec.JobTemplate["metadata"].(object)
	j["metadata"] = object{"name": name, "labels": from["labels"], "annotations": from["annotations"]}
	child(j, "metadata", "annotations")[annotationJob] = a.Identity.Job
	protectFromPruning(child(j, "metadata", "annotations"))
	for _, labels := range []object{child(j, "metadata", "labels"), child(j, "spec", "template", "metadata", "labels")} {
		labels[labelRun], labels[labelInstallation] = a.Identity.RunID, installation
	}

	// The shard decides about retries, so nothing may start a pod or a container again. Without
	// podReplacementPolicy, a pod that is deleted counts as failed whatever its exit code.
	spec, pod := child(j, "spec"), child(j, "spec", "template", "spec")
	spec["backoffLimit"], pod["restartPolicy"] = 0, "Never"
	for _, name := range []string{"podFailurePolicy", "podReplacementPolicy", "backoffLimitPerIndex", "maxFailedIndexes", "suspend"} {
		delete(spec, name)
	}
	spec["ttlSecondsAfterFinished"] = int64(ttl / time.Second)
	if a.StopGrace > 0 {
		pod["terminationGracePeriodSeconds"] = int64(a.StopGrace / time.Second)
	}
	if a.Timeout > 0 {
		// Kubernetes counts from a start that it has rounded down to a second.
		seconds := int64((a.Timeout+time.Second-1)/time.Second) + 1
		if own, ok := spec["activeDeadlineSeconds"].(float64); !ok || int64(own) > seconds {
			spec["activeDeadlineSeconds"] = seconds
		}
	}
	for _, kind := range []string{"initContainers", "containers"} {
		containers, _ := pod[kind].([]any)
		for _, c := range containers {
			if c, ok := c.(object); ok {
				c["env"] = mergeEnv(env, c["env"])
				isSidecar := kind == "initContainers" && c["restartPolicy"] == "Always"
				if !isSidecar { // from Kubernetes 1.35 on, a container's own policy wins over that of its pod
					delete(c, "restartPolicy")
					delete(c, "restartPolicyRules")
				}
				if a.OutputFile != "" {
					c["terminationMessagePath"], c["terminationMessagePolicy"] = a.OutputFile, "File"
				}
			}
		}
	}
	return j, nil
}

// child returns the object at a path below o, and adds it if it is missing.
func child(o object, path ...string) object {
	for _, name := range path {
		next, _ := o[name].(object)
		if next == nil {
			next = object{}
			o[name] = next
		}
		o = next
	}
	return o
}

// variables returns the entries that a adds to the env of each container. Secrets are references
// to the attempt's Secret. In other values $ is doubled, or the kubelet would replace $(NAME).
func variables(a *executor.Attempt, secretName string) ([]any, error) {
	entries, err := a.Environment(nil)
	if err != nil {
		return nil, err
	}
	var env []any
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		if _, secret := a.SecretValues[name]; secret {
			env = append(env, object{"name": name, "valueFrom": object{"secretKeyRef": object{"name": secretName, "key": name}}})
			continue
		}
		env = append(env, object{"name": name, "value": strings.ReplaceAll(value, "$", "$$")})
	}
	return env, nil
}

// mergeEnv returns ours and then the template's entries with other names, which can thus refer to ours.
func mergeEnv(ours []any, template any) []any {
	nameOf := func(entry any) string {
		o, _ := entry.(object)
		name, _ := o["name"].(string)
		return name
	}
	merged := slices.Clone(ours)
	theirs, _ := template.([]any)
	for _, entry := range theirs {
		if !slices.ContainsFunc(ours, func(e any) bool { return nameOf(e) == nameOf(entry) }) {
			merged = append(merged, entry)
		}
	}
	return merged
}

// newSecret returns the Secret with the secrets of a. Kubernetes deletes it with its owner.
func newSecret(a *executor.Attempt, owner *jobObject) object {
	data := map[string][]byte{}
	for name, value := range a.SecretValues {
		data[name] = []byte(value)
	}
	return object{"apiVersion": "v1", "kind": "Secret", "immutable": true, "data": data, "metadata": object{
		"name":            qualifiedName(a.Identity, owner.Metadata.Labels[labelInstallation]),
		"ownerReferences": []object{{"apiVersion": "batch/v1", "kind": "Job", "name": owner.Metadata.Name, "uid": owner.Metadata.UID}},
	}}
}

// stopPatch returns the patch that ends the pods of j and keeps j. It fails if j has changed since
// it was read, so that a worker that stood still does not act on what it saw before.
func stopPatch(j *jobObject, why stop) object {
	return object{
		"metadata": object{
			"resourceVersion": j.Metadata.ResourceVersion,
			"annotations":     object{annotationStopped: why.reason, annotationFailure: why.failure},
		},
		"spec": object{"activeDeadlineSeconds": 1},
	}
}
