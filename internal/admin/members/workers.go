package members

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// CanRun reports whether a worker has the cluster, the name, the labels and the executor that a job
// needs, and takes first attempts. It does not ask whether the worker is alive.
func CanRun(w *member.Heartbeat, j *job.Job) bool {
	if w.Role != member.RoleWorker || w.Cluster != j.Cluster {
		return false
	}
	if len(j.Hosts) > 0 && !slices.Contains(j.Hosts, w.ID) {
		return false
	}
	onlyRetries := w.Retries.Total > 0 && w.Runs.Total+len(w.Runs.Partitions) == 0
	return !onlyRetries && member.NeedOfJob(j).MetBy(w)
}

// canRunNow reports whether a member is a live worker that matches a job, and is neither drained nor stopping.
func canRunNow(m *member.Listed, j *job.Job) bool {
	return m.Status == member.StatusLive && m.TakesRuns() && CanRun(&m.Heartbeat, j)
}

// WorkersOf returns the names of the live workers that can run a job, and are not drained or stopping.
func WorkersOf(j *job.Job, members []member.Listed) []string {
	names := []string{}
	for i := range members {
		if canRunNow(&members[i], j) {
			names = append(names, members[i].ID)
		}
	}
	return names
}

// OnlyOn reports whether no live worker other than the named one can run a job, so
// that the job waits if that one is drained or goes down.
func OnlyOn(name string, j *job.Job, members []member.Listed) bool {
	return !slices.ContainsFunc(members, func(m member.Listed) bool {
		return m.ID != name && canRunNow(&m, j)
	})
}

// FindWorker returns the worker with that name among the members, or nil. A scheduler of the same name does not count.
func FindWorker(name string, members []member.Listed) *member.Listed {
	for i := range members {
		if m := &members[i]; m.ID == name && m.Role == member.RoleWorker {
			return m
		}
	}
	return nil
}

// NoWorkerError means that no worker of that name is known.
type NoWorkerError struct{ Worker string }

func (e *NoWorkerError) Error() string { return fmt.Sprintf("there is no worker %q", e.Worker) }

// Full reports whether a member is a live worker that takes runs, and has no free slot for one.
func Full(m *member.Listed) bool {
	return m.Status == member.StatusLive && m.TakesRuns() && m.Runs.Total > 0 && m.Runs.Free <= 0
}

// Load says how busy the slots of a worker are: "full", "3 of 8 busy", "idle", "stopping", "draining" or "drained". It returns ""
// for a member without slots.
func Load(w *member.Heartbeat) string {
	switch slots := w.Runs; {
	case w.Stopping:
		return "stopping"
	case w.Drained && w.Running() > 0:
		return "draining"
	case w.Drained:
		return "drained"
	case slots.Total == 0:
		return ""
	case slots.Free <= 0:
		return "full"
	case slots.Free < slots.Total:
		return fmt.Sprintf("%d of %d busy", slots.Total-slots.Free, slots.Total)
	}
	return "idle"
}

// WorkerNeeded describes the worker that j needs, for a warning that there is none,
// as in "a worker in cluster web with the labels zone=eu".
func WorkerNeeded(j *job.Job) string {
	needs := []string{"a worker in cluster " + j.Cluster}
	if len(j.RunsOn) > 0 {
		needs = append(needs, "with the labels "+phrase.Pairs(j.RunsOn))
	}
	if len(j.Hosts) > 0 {
		needs = append(needs, "on "+phrase.SomeOf(j.Hosts))
	}
	if flag := j.Kind().Properties().WorkerNeeds; flag != "" {
		needs = append(needs, "that has "+flag)
	}
	return strings.Join(needs, " ")
}
