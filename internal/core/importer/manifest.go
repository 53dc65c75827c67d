package importer

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// manifest reads Kubernetes manifests with one or several documents, which may
// be CronJobs or lists of them.
func (r *reader) manifest(f File) error {
	docs, wrong := yamlfile.Documents(string(f.Data))
	var b yamlfile.Builder
	for i := 0; i < len(docs) && wrong == nil && !r.full(); i++ {
		wrong = r.document(f, &b, docs[i])
	}
	if wrong != nil {
		if !wrong.Limit && bytes.Contains(f.Data, []byte("{{")) {
			wrong.Hint = `a template must be rendered first, as "helm template" does`
		}
		return fmt.Errorf("%s: %s", at(f.Name, wrong.Line), wrong.Text())
	}
	for _, key := range b.Repeated {
		r.remark(at(f.Name, key.Line), "A key is given twice, perhaps by <<. The last value counts; kubectl may refuse the manifest.")
	}
	return nil
}

// document reads one document. It reads the items of a list one at a time.
func (r *reader) document(f File, b *yamlfile.Builder, doc yamlfile.Part) *yamlfile.Error {
	head, items, wrong := doc.Split("items", jobfile.MaxJobs)
	if wrong != nil {
		return wrong
	}
	if len(items) > 1 {
		if list, wrong := b.Build(head); wrong == nil && isList(list) {
			return r.items(f, b, list, items)
		}
	}
	root, wrong := b.Build(doc)
	if wrong == nil {
		r.object(f, root)
	}
	return wrong
}

func (r *reader) items(f File, b *yamlfile.Builder, list *yamlfile.Node, items []yamlfile.Part) *yamlfile.Error {
	for i := 0; i < len(items) && !r.full(); i++ {
		alone, wrong := b.Build(items[i])
		if wrong != nil {
			return wrong
		}
		for _, item := range alone.Items {
			r.item(f, list, item)
		}
	}
	return nil
}

func isList(n *yamlfile.Node) bool {
	kind := n.Get("kind").String()
	return kind == "" || strings.HasSuffix(kind, "List")
}

// item reads an item of a list. Those of a CronJobList need no kind.
func (r *reader) item(f File, list, item *yamlfile.Node) {
	if item.Get("kind") == nil && list.Get("kind").String() == "CronJobList" {
		r.cronJob(f, item)
		return
	}
	r.object(f, item)
}

func (r *reader) object(f File, n *yamlfile.Node) {
	kind := n.Get("kind").String()
	switch {
	case r.full():
	case kind == "" && len(n.Get("items").List()) == 0:
		if len(n.Pairs)+len(n.Items) > 0 || n.Kind == yamlfile.Scalar {
			r.remark(at(f.Name, n.Line), "Left out: it has no kind, so it is not a Kubernetes manifest.")
		}
	case kind == "CronJob":
		r.cronJob(f, n)
	case isList(n):
		for _, item := range n.Get("items").List() {
			r.item(f, n, item)
		}
	default:
		r.remark(at(f.Name, n.Line), fmt.Sprintf("Left out: %s %s is not a CronJob.", kind, n.Get("metadata", "name").String()))
	}
}

// cronJob is a CronJob that is being converted.
type cronJob struct {
	job     job.Job
	remarks []string

	// vars contains what $(NAME) stands for, and size the bytes it has added.
	// fromCluster says that other variables get their values in Kubernetes.
	vars        map[string]string
	size        int
	fromCluster bool
}

func (c *cronJob) remark(format string, args ...any) {
	c.remarks = append(c.remarks, fmt.Sprintf(format, args...))
}

func (r *reader) cronJob(f File, n *yamlfile.Node) {
	c := &cronJob{job: job.Default(), vars: map[string]string{}}
	c.job.Cluster = r.options.Cluster
	c.metadata(n.Get("metadata"))
	if r.names[c.job.Name] > 0 {
		c.remark("An earlier job has this name. In one cluster this CronJob would replace it; here both run.")
	}
	if version := n.Get("apiVersion").String(); version != "" && !strings.HasPrefix(version, "batch/") {
		c.remark("apiVersion: %s is not the CronJob of Kubernetes, but is read as one.", version)
	}
	c.leave("CronJob", n, "apiVersion", "kind", "metadata", "spec", "status")
	spec := n.Get("spec")
	c.when(spec)
	c.policies(spec)
	template := spec.Get("jobTemplate", "spec")
	pod := template.Get("template", "spec")
	c.leave("spec.jobTemplate", spec.Get("jobTemplate"), "metadata", "spec")
	c.leave("spec.jobTemplate.spec.template", template.Get("template"), "metadata", "spec")
	c.job.Retries = c.retries(template, r.options.KubernetesJobs)
	c.attempts(template, pod)
	if r.options.KubernetesJobs {
		c.reference(n.Get("metadata"), template)
	} else {
		c.leave("spec.jobTemplate.spec", template, "backoffLimit", "backoffLimitPerIndex", "activeDeadlineSeconds", "template")
		c.pod(pod)
	}
	origin := fmt.Sprintf("CronJob %s, schedule %q", n.Get("metadata", "name").String(), spec.Get("schedule").String())
	if c.size > job.MaxRecord {
		r.remark(at(f.Name, n.Line), "Left out: "+origin, fmt.Sprintf("  with $(NAME) replaced, it is longer than %d KiB", job.MaxRecord>>10))
		return
	}
	r.add(Entry{From: at(f.Name, n.Line), Job: &c.job, Remarks: c.remarks}, origin)
}

func (c *cronJob) metadata(n *yamlfile.Node) {
	c.job.Name = n.Get("name").String()
	if c.job.Name == "" {
		c.job.Name = word(n.Get("generateName").String())
	}
	if ns := n.Get("namespace").String(); ns != "" && ns != "default" {
		c.job.Name = ns + "/" + c.job.Name
	}
	if labels := n.Get("labels"); labels != nil {
		for _, label := range labels.Pairs {
			key, value := label.Key.Text, label.Value.Text
			if len(key) > job.MaxLabel || key == "" {
				c.remark("metadata.labels: %s: the name is longer than the %d characters of a label here.", key, job.MaxLabel)
				continue
			}
			if c.job.Labels == nil {
				c.job.Labels = map[string]string{}
			}
			c.job.Labels[key] = value
		}
	}
	if others := n.Get("annotations").Keys("kubectl.kubernetes.io/last-applied-configuration"); len(others) > 0 {
		c.remark("metadata.annotations: %s.", strings.Join(others, ", "))
	}
}

// when converts the schedule and the time zone.
func (c *cronJob) when(spec *yamlfile.Node) {
	text := spec.Get("schedule").String()
	expression, zone, remarks := cronJobExpression(text)
	c.remarks = append(c.remarks, remarks...)
	if expression != strings.Join(strings.Fields(text), " ") && zone == "" {
		c.remark("schedule: %q becomes %q.", text, expression)
	}
	c.job.Schedule = expression
	if expression == "" {
		c.remark("There is no schedule, so the job only runs on request.")
		zone = "UTC"
	}
	if z := spec.Get("timeZone").String(); z != "" {
		zone = z
	}
	if zone == "" {
		zone = "UTC"
		c.remark("timeZone is missing; UTC is assumed, the usual zone of Kubernetes' controller.")
	}
	if !strings.HasSuffix(zone, "UTC") && !strings.HasPrefix(expression, "@every") {
		c.remark("If a clock change skips or repeats a due time, Kubernetes skips or repeats the run; with a fixed time, Belfry runs it once.")
	}
	c.job.Timezone = zone
}

// policies converts the settings for overlapping and missed runs.
func (c *cronJob) policies(spec *yamlfile.Node) {
	c.suspend(spec.Get("suspend"))
	switch policy := spec.Get("concurrencyPolicy").String(); policy {
	case "", "Allow":
		c.job.Overlap = job.OverlapAllow
	case "Forbid":
		c.job.Overlap = job.OverlapSkip
		c.remark("concurrencyPolicy: Forbid starts the last missed run when the running one ends; overlap: skip drops it. overlap: queue keeps all of them.")
	case "Replace":
		c.job.Overlap = job.OverlapReplace
	default:
		c.remark("concurrencyPolicy: %s is not known.", policy)
	}
	if d, ok := c.seconds("startingDeadlineSeconds", spec); ok && d > 0 {
		c.job.StartDeadline = d
		c.job.CatchUp.Window = d
	} else if ok {
		c.remark("startingDeadlineSeconds: 0 would prevent all starts, so no deadline is set.")
	}
	c.leave("spec", spec, "schedule", "timeZone", "suspend", "concurrencyPolicy", "startingDeadlineSeconds", "jobTemplate")
}

// suspend converts a boolean of YAML 1.1, which Kubernetes reads. If it is none, the
// job is paused, which does less harm than a run that was not wanted.
func (c *cronJob) suspend(n *yamlfile.Node) {
	if n == nil {
		return
	}
	paused, ok := job.ParseBool(n.Text)
	if !ok {
		paused, ok = !strings.EqualFold(n.Text, "n"), strings.EqualFold(n.Text, "n") || strings.EqualFold(n.Text, "y")
	}
	if c.job.Paused = paused; !ok || !n.Plain {
		c.remark("suspend is not a boolean, so Kubernetes refuses the manifest. It is read as %t.", paused)
	}
	if paused {
		c.remark("suspend: Kubernetes starts the last missed run when the job is resumed; Belfry does not.")
	}
}

// integer reads a whole number as YAML 1.1 does: 010 is 8, and 1e3 is 1000.
func integer(text string) (n int64, ok bool) {
	text = strings.ReplaceAll(text, "_", "")
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return n, true
	}
	f, err := strconv.ParseFloat(text, 64)
	return int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<62
}

// retries returns the retries of a Job. It has none if one would repeat work that Kubernetes does
// not repeat. wholeJob says that an attempt runs all pods of the Job.
func (c *cronJob) retries(template *yamlfile.Node, wholeJob bool) int {
	const kubernetesDefault = 6
	key := "backoffLimit"
	if template.Get("backoffLimitPerIndex").String() != "" && template.Get(key).String() != "0" {
		key = "backoffLimitPerIndex"
	}
	limit := template.Get(key).String()
	n, ok := integer(limit)
	completions, _ := integer(template.Get("completions").String())
	noRetry, exact := noRetryCodes(template)
	c.job.ExitCodes.NoRetry = noRetry
	switch {
	case wholeJob && completions > 1:
		c.remark("completions: %d: no retries are set, because a retry would repeat the pods that have succeeded.", completions)
		return 0
	case ok && n == 0:
	case !exact:
		c.remark("podFailurePolicy forbids a repeat after some failures, so no retries are set: they would follow every failure.")
		return 0
	case limit == "":
		c.remark("backoffLimit is missing; %d is Kubernetes' default.", kubernetesDefault)
		return kubernetesDefault
	case !ok || n < 0:
		c.remark("%s: %s is not a number.", key, limit)
		return kubernetesDefault
	case n > job.MaxRetries:
		c.remark("%s: %d is more than the %d retries a job may have.", key, n, job.MaxRetries)
		return job.MaxRetries
	}
	return int(n)
}

// attempts converts the backoff and the time limits.
func (c *cronJob) attempts(template, pod *yamlfile.Node) {
	c.job.RetryBackoff.Max = 6 * time.Minute // the value of Kubernetes
	if c.job.Retries == 0 {
		c.job.RetryBackoff = job.Default().RetryBackoff
	}
	if d, ok := c.seconds("activeDeadlineSeconds", template); ok {
		if c.job.Timeout = d; d == 0 {
			c.remark("activeDeadlineSeconds: 0 would end each run at once, so no timeout is set.")
		} else if c.job.Retries > 0 {
			c.remark("activeDeadlineSeconds covers all attempts in Kubernetes, but each attempt in Belfry.")
		}
	}
	if d, ok := c.seconds("activeDeadlineSeconds", pod); ok && d > 0 && (c.job.Timeout == 0 || d < c.job.Timeout) {
		c.job.Timeout = d
	}
}

// reference makes the job copy the template of the CronJob itself.
func (c *cronJob) reference(metadata, template *yamlfile.Node) {
	namespace := metadata.Get("namespace").String()
	if namespace == "" {
		namespace = "default"
		c.remark("metadata.namespace is missing; default is assumed.")
	}
	c.job.Kubernetes = &job.Kubernetes{Namespace: namespace, From: job.FromCronJob + metadata.Get("name").String()}
	for _, key := range []string{"podFailurePolicy", "backoffLimitPerIndex", "maxFailedIndexes"} {
		if key == "podFailurePolicy" && !c.job.ExitCodes.IsZero() {
			c.remark("Of podFailurePolicy, only the exit codes that forbid a repeat are copied.")
		} else if template.Get(key) != nil {
			c.remark("%s is not copied: the first pod that fails ends the attempt.", key)
		}
	}
	if c.job.Paused {
		c.remark("If the CronJob was suspended only to hand it over to Belfry, remove paused.")
	} else {
		c.remark("Keep the CronJob, and suspend it before you apply this job.")
	}
}

// seconds returns a number of seconds.
func (c *cronJob) seconds(key string, from *yamlfile.Node) (time.Duration, bool) {
	text := from.Get(key).String()
	if text == "" {
		return 0, false
	}
	n, ok := integer(text)
	most := int64(job.MaxDuration / time.Second)
	switch {
	case !ok || n < 0:
		c.remark("%s: %s is not a number of seconds.", key, text)
		return 0, false
	case n > most:
		c.remark("%s: %s is longer than the 366 days a duration may have.", key, text)
		n = most
	}
	return time.Duration(n) * time.Second, true
}

// pod converts the first container.
func (c *cronJob) pod(pod *yamlfile.Node) {
	containers := pod.Get("containers").List()
	if len(containers) == 0 {
		c.remark("It has no container.")
		containers = []*yamlfile.Node{nil}
	}
	first := containers[0]
	for _, other := range containers[1:] {
		c.remark("containers: %s is left out: a job has one command.", other.Get("name").String())
	}
	for _, other := range pod.Get("initContainers").List() {
		c.remark("initContainers: %s is left out: a job has one command.", other.Get("name").String())
	}
	c.env(first)
	c.command(first)
	c.job.WorkingDir = first.Get("workingDir").String()
	if policy := pod.Get("restartPolicy").String(); policy == "OnFailure" {
		c.remark("restartPolicy: OnFailure restarts the container in place; Belfry may retry on any worker of the cluster.")
	}
	c.leave("containers["+first.Get("name").String()+"]", first, "name", "command", "args", "env", "workingDir", "envFrom")
	c.leave("pod", pod, "containers", "initContainers", "activeDeadlineSeconds", "restartPolicy")
}

// leave adds remarks about fields that cannot be converted, with their values
// if they are short. It ignores fields that only repeat a default.
func (c *cronJob) leave(where string, n *yamlfile.Node, known ...string) {
	idle := []string{"terminationMessagePath", "terminationMessagePolicy", "imagePullPolicy", "dnsPolicy", "schedulerName"}
	for _, key := range n.Keys(append(known, idle...)...) {
		value := n.Get(key)
		if value == nil {
			continue
		}
		if value.Kind == yamlfile.Scalar && len(value.Text) < 200 {
			c.remark("%s.%s: %s", where, key, value.Text)
			continue
		}
		names := value.Keys()
		for _, item := range value.List() {
			if name := item.Get("name").String(); name != "" {
				names = append(names, name)
			}
		}
		detail := ""
		if len(names) > 0 {
			detail = " (" + strings.Join(names, ", ") + ")"
		}
		c.remark("%s.%s%s", where, key, detail)
	}
}

// env converts the variables whose values are in the manifest.
func (c *cronJob) env(container *yamlfile.Node) {
	c.fromCluster = container.Get("envFrom") != nil
	for _, e := range container.Get("env").List() {
		name := e.Get("name").String()
		if from := e.Get("valueFrom"); from != nil {
			c.remark("env: %s comes from %s.", name, strings.Join(from.Keys(), ", "))
			delete(c.vars, name)
			delete(c.job.Env, name)
			c.fromCluster = true
			continue
		}
		c.vars[name] = c.text("env: "+name, e.Get("value"))
		if why := checkVariable(name, c.vars[name]); why != "" {
			c.remark("env: %s: %s.", strings.SplitAfter(name, "=")[0], why)
			continue
		}
		c.job.Env = with(c.job.Env, name, c.vars[name])
	}
	for _, e := range container.Get("envFrom").List() {
		for _, key := range e.Keys() {
			c.remark("envFrom: %s %s.", key, e.Get(key, "name").String())
		}
	}
}

// command converts command and args, and replaces $(NAME).
func (c *cronJob) command(container *yamlfile.Node) {
	words := container.Get("command").List()
	args := container.Get("args").List()
	var command []string
	for _, w := range append(slices.Clone(words), args...) {
		command = append(command, c.text("command", w))
	}
	if len(words) > 0 {
		c.job.Command = command
		return
	}
	image := container.Get("image").String()
	c.remark("There is no command, so Kubernetes runs the image's entry point. Write that command here; until then the job is paused.")
	if len(args) > 0 {
		c.remark("args: %s", strings.Join(command, " "))
	}
	c.job.Paused = true
	c.job.Command = []string{"/bin/sh", "-c", "echo >&2 'replace this command by the entry point of " + strings.ReplaceAll(image, "'", "") + "'; exit 1"}
}

// text returns a string of the container with $(NAME) replaced.
func (c *cronJob) text(where string, n *yamlfile.Node) string {
	if n == nil {
		return ""
	}
	_, isBool := job.ParseBool(n.Text)
	if _, err := strconv.ParseFloat(n.Text, 64); n.Plain && (isBool || err == nil) || n.Kind > yamlfile.Scalar {
		c.remark("%s: line %d is not a string, so Kubernetes refuses the manifest. Check the value below.", where, n.Line)
	}
	return c.expand(where, n.Text)
}

// expand replaces $(NAME) as Kubernetes does: it keeps unknown names, and $$
// stands for $. It stops replacing when the values are too long for a job.
func (c *cronJob) expand(where, text string) string {
	lastClose := strings.LastIndexByte(text, ')')
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] != '$' || i+1 == len(text) {
			b.WriteByte(text[i])
			continue
		}
		switch text[i+1] {
		case '$':
			b.WriteByte('$')
			i++
		case '(':
			if lastClose < i {
				b.WriteByte('$')
				continue
			}
			end := strings.IndexByte(text[i:], ')')
			name := text[i+2 : i+end]
			value, known := c.vars[name]
			if c.size += len(value); !known || c.size > job.MaxRecord {
				value = text[i : i+end+1]
			}
			if !known && c.fromCluster && checkVariable(name, "") == "" {
				c.remark("%s: Kubernetes may replace %s by a value that is not in the manifest. Here it stays, and a shell runs it as a command.", where, value)
			}
			b.WriteString(value)
			i += end
		default:
			b.WriteByte('$')
		}
	}
	return b.String()
}
