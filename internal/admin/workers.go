package admin

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// CanRun reports whether a worker matches a job, whether or not it is live.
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

// OnlyOn reports whether no live worker other than the named one can run a job.
func OnlyOn(name string, j *job.Job, members []member.Listed) bool {
	return !slices.ContainsFunc(members, func(m member.Listed) bool {
		return m.ID != name && canRunNow(&m, j)
	})
}

// FindWorker returns the worker with that name, or nil.
func FindWorker(name string, members []member.Listed) *member.Listed {
	for i := range members {
		if m := &members[i]; m.ID == name && m.Role == member.RoleWorker {
			return m
		}
	}
	return nil
}
