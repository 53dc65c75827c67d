package job

import (
	"fmt"
	"slices"
)

// MaxHosts bounds the workers on which a job with each runs.
const MaxHosts = 300

// Each says of what a due time has one run each.
type Each string

// EachWorker runs the job on every worker that matches it. Those workers are the job's hosts.
const EachWorker Each = "worker"

func (Each) words() []string { return wordsOf(EachWorker) }

// hostFields declares the fields of a job that coordinate several hosts.
type hostFields Job

// Fields implements Group.
func (j *hostFields) Fields(yield func(Field) bool) {
	const each, locks = "operating/hosts.md#run-a-job-on-every-host", "jobs/locks.md#keep-jobs-apart-with-a-lock"
	Declare(yield, []Field{
		{Name: "each", Value: &j.Each, For: AllActions, Version: Version5, Unset: "one run on any worker", Page: each, Help: "Set `each: worker` to run the job on every matching worker, instead of on one."},
		{
			Name: "hosts", Value: &j.Hosts, For: AllActions, Version: Version1, Max: MaxHosts, MaxEntry: MaxName, RecordLimit: 1000, Unset: "all that match", Page: each,
			Help: "The names of the workers that run the job, if it has `each: worker`.",
		},
		{Name: "stop_on_failure", Value: &j.StopOnFailure, For: AllActions, Version: Version1, Unset: "`false`", Page: each, Help: "For a job with `each: worker`: if true, the remaining hosts are skipped after one fails."},
		{Name: "lock", Value: &j.Lock, For: AllActions, Version: Version5, Max: MaxLockName, RecordLimit: MaxName, Page: locks, Help: "A lock that each attempt must hold, so that jobs take turns. Define it under `locks` in the job file."},
		{Name: "lock_permits", Value: &j.LockPermits, For: AllActions, Version: Version1, RecordOnly: true, Min: 1, Max: MaxPermits, Page: locks, Help: "The permits of `lock`, as the job's files define them."},
	})
}

// each checks the fields of a job that runs on several hosts.
func (c *Checker) each(j *Job) {
	if j.Each == "" {
		if len(j.Hosts) > 0 {
			c.fail("hosts", `has no effect without "each: worker"`, "add that to run the job on all these hosts, or use runs_on to run it on one")
		}
		if j.StopOnFailure {
			c.fail("stop_on_failure", `has no effect without "each: worker"`, "add that and max_parallel, or remove this field")
		}
		return
	}
	for i, name := range j.Hosts[:min(len(j.Hosts), MaxHosts)] {
		if !OnlyAlphanumeric(name, "._-") || len(name) > MaxName {
			c.fail(IndexPath("hosts", i), "is not a valid worker name", "belfry members lists the names; use runs_on to choose by labels")
		} else if slices.Contains(j.Hosts[:i], name) {
			c.fail(IndexPath("hosts", i), fmt.Sprintf("names %q twice", name), "")
		}
	}
	kind := j.Kind().Properties()
	if kind.Location != nil {
		c.fail("each", "has no effect on "+string(j.Kind())+" jobs, which do not run on the worker's host", `remove "each: worker"`)
	}
	if len(j.Outputs) > 0 {
		c.fail("outputs", `cannot be combined with "each: worker", because every host would write its own outputs`, "let another job write them")
	}
	if j.MaxParallel > 0 && j.Timeout == 0 && !kind.Call {
		c.fail("max_parallel", `with "each: worker", a host that hangs would keep the others waiting forever`, "give the job a timeout")
	}
	if j.StopOnFailure && j.MaxParallel == 0 && j.Lock == "" {
		c.fail("stop_on_failure", "all hosts start at once, so a failure cannot stop later ones", "add max_parallel")
	}
}
