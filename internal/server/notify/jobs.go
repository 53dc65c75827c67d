package notify

import (
	"bytes"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxRules limits the jobs with notify that a Monitor knows.
const maxRules = 20_000

// jobRules knows which targets each job notifies. A Monitor fills it from the jobs topic, so it covers all jobs,
// however they were applied. It is safe for concurrent use.
type jobRules struct {
	mu   sync.Mutex
	jobs map[string]jobRule
	// version rises with each change.
	version  atomic.Int64
	warnFull sync.Once
}

// jobRule is what a Monitor needs to know about one job with notify rules.
type jobRule struct {
	// targets are all targets that the job needs. alarmed are those that are told if it fails or does not run.
	targets, alarmed []string
	cluster          string
	// hosts is empty if any host of the cluster may run it.
	hosts []string
}

// ruleOf extracts the targets of j, and where it may run.
func ruleOf(j *job.Job) jobRule {
	r := jobRule{targets: diagnosis.NeededTargets(j), cluster: j.Cluster, hosts: j.Hosts}
	if name := j.RunsOn[host.Label]; name != "" {
		r.hosts = []string{name}
	}
	alarms := []job.When{job.WhenFailed, job.WhenFailing, job.WhenMissed, job.WhenNoSuccess}
	for _, rule := range j.Notify {
		if slices.ContainsFunc(rule.When, func(when job.When) bool { return slices.Contains(alarms, when) }) {
			r.alarmed = append(r.alarmed, rule.To...)
		}
	}
	return r
}

// fold updates the rules with the next record of the jobs topic. It only decodes jobs that may have notify rules.
func (r *jobRules) fold(record *kgo.Record, log *slog.Logger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.version.Add(1)
	if delete(r.jobs, string(record.Key)); !bytes.Contains(record.Value, []byte(`"notify"`)) {
		return
	}
	if len(r.jobs) >= maxRules {
		r.warnFull.Do(func() {
			log.Warn("cannot check that the notice targets of all jobs exist, because there are too many jobs. Delivery is not affected", "limit", maxRules)
		})
	} else if j, err := topic.DecodeJob(record.Value); err == nil {
		r.jobs[string(record.Key)] = ruleOf(&j.Job)
	}
}

// facts returns each job with its targets, in the form in which package diagnosis checks that the targets exist.
func (r *jobRules) facts() (all []diagnosis.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, rule := range r.jobs {
		all = append(all, diagnosis.Job{Name: name, Targets: rule.targets})
	}
	return all
}

// dropped reports whether the job is known not to notify the target any more.
func (r *jobRules) dropped(name, target string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	rule, known := r.jobs[name]
	return known && !slices.Contains(rule.targets, target)
}

// alarms reports whether target is told of the failures of any job that the named host of this cluster may run. If so,
// it is also told about that host. An empty cluster stands for the whole installation, so every job counts.
func (r *jobRules) alarms(target, name, cluster string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rule := range r.jobs {
		namesHost := len(rule.hosts) == 0 || slices.Contains(rule.hosts, name)
		isConcerned := cluster == "" || rule.cluster == cluster && namesHost
		if isConcerned && slices.Contains(rule.alarmed, target) {
			return true
		}
	}
	return false
}
