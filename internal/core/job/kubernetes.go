package job

import (
	"strings"
	"time"
)

// Kubernetes is a Job that a run creates in place of running a command.
type Kubernetes struct {
	Namespace string `json:"namespace"`
	// From is FromCronJob followed by a name.
	From string `json:"from"`
	// PendingTimeout is zero for DefaultPendingTimeout.
	PendingTimeout time.Duration `json:"pending_timeout_ms,omitzero"`
}

// FromCronJob is the beginning of Kubernetes.From.
const FromCronJob = "cronjob/"

// DefaultPendingTimeout leaves time for a new node to start and pull an image.
const DefaultPendingTimeout = 5 * time.Minute

// Fields declares the fields of a Kubernetes Job.
func (k *Kubernetes) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "namespace", Value: &k.Namespace, Version: Version3, Required: true, Max: maxNamespace, Help: "The namespace of the Kubernetes Job. The worker's policy file must allow it."},
		{Name: "from", Value: &k.From, Version: Version3, Required: true, Max: maxCronJob, Help: "The CronJob to use as a template, as `cronjob/NAME`. Suspend it, so that Kubernetes does not also run it."},
		{Name: "pending_timeout", Value: &k.PendingTimeout, Version: Version3, Default: DefaultPendingTimeout, Implied: true, Help: "How long the pod may stay pending."},
	})
}

// CronJob returns the name of the CronJob in From.
func (k *Kubernetes) CronJob() string { return strings.TrimPrefix(k.From, FromCronJob) }

func (c *Checker) kubernetes(j *Job) {
	k := j.Kubernetes
	switch {
	case k.Namespace == "":
		c.fail("kubernetes.namespace", "is missing", "")
	case !isDNSName(k.Namespace, "-"):
		c.fail("kubernetes.namespace", "is not a valid namespace name", "lower-case letters, digits and -")
	}
	switch {
	case k.From == "":
		c.fail("kubernetes.from", "is missing", "as in cronjob/vacuum")
	case !strings.HasPrefix(k.From, FromCronJob) || !isDNSName(k.CronJob(), ".-"):
		c.fail("kubernetes.from", "does not name a CronJob", "as in cronjob/vacuum")
	}
}

// isDNSName reports whether text consists of lower-case letters and digits, with marks between them.
func isDNSName(text, marks string) bool {
	return OnlyAlphanumeric(text, marks) && strings.ToLower(text) == text && strings.Trim(text, marks) == text
}
