package member

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// CallsEvery is how often a shard that dispatches calls tells the workers of their cluster so.
const CallsEvery = 5 * time.Second

// FreeSlots is how many slots the live workers of a cluster have free.
type FreeSlots struct{ Runs, Retries, Heavy, Calls int }

// FreeSlotsByCluster returns the room of each cluster that has live workers. It leaves out the slots of
// workers that own no partition of a queue, since no run can reach them.
func FreeSlotsByCluster(members []Member) map[string]FreeSlots {
	rooms := map[string]FreeSlots{}
	for _, m := range members {
		if m.Role != RoleWorker || m.Status != StatusLive {
			continue
		}
		r := rooms[m.Cluster]
		r.Runs += m.Runs.reachable()
		r.Retries += m.Retries.reachable()
		r.Heavy += m.Runs.With(m.Heavy).reachable()
		if m.Calls.Total > 0 { // a worker without them may lack the executors, too
			r.Calls += m.Runs.With(m.Calls).reachable()
		}
		rooms[m.Cluster] = r
	}
	return rooms
}

// With returns the slots that a run takes if it comes through the queue of s and is meant for the
// dedicated ones: those if the worker has any, otherwise s.
func (s Slots) With(dedicated Slots) Slots {
	if dedicated.Total > 0 {
		dedicated.Partitions = s.Partitions
		return dedicated
	}
	return s
}

func (s Slots) reachable() int {
	if len(s.Partitions) == 0 {
		return 0
	}
	return max(s.Free, 0)
}

// MaxLimitedJobs bounds the lists of jobs in a worker's heartbeat.
const MaxLimitedJobs = 8

// LimitedJob is a job that has reached its share of a worker's slots: it has all of them, or the others are reserved.
type LimitedJob struct {
	Job     string `json:"job" bound:"job.MaxName"`
	Running int    `json:"running" bound:"count"`
	// Overdue is the number of its runs that wait there, once the first has waited for some seconds.
	Overdue int `json:"overdue,omitzero" bound:"count"`
}

// StuckJob is a job whose runs hold slots, CPUs or memory that others need, for unusually long and without computing.
type StuckJob struct {
	Job  string `json:"job" bound:"job.MaxName"`
	Runs int    `json:"runs" bound:"count"`
	// Oldest is the first of these runs, and Age how long it has held its slot, in milliseconds.
	Oldest run.ID `json:"oldest"`
	Age    int64  `json:"age_ms" bound:"count"`
}

// Limits reports whether the job has reached its share of these slots.
func (s Slots) Limits(job string) bool {
	return slices.ContainsFunc(s.Limited, func(l LimitedJob) bool { return l.Job == job })
}

// FreeFor returns how many of the free slots a run of the job may take.
func (s Slots) FreeFor(job string) int {
	if s.Limits(job) {
		return 0
	}
	return s.Free
}

// ConcealJobs removes from a heartbeat the jobs that a caller with a scope may not see. It does not change the lists that b shares.
func (b *Heartbeat) ConcealJobs(hidden func(job string) bool) {
	for _, slots := range []*Slots{&b.Runs, &b.Retries, &b.Heavy, &b.Calls} {
		slots.Limited = slices.DeleteFunc(slices.Clone(slots.Limited), func(l LimitedJob) bool { return hidden(l.Job) })
		slots.Stuck = slices.DeleteFunc(slices.Clone(slots.Stuck), func(s StuckJob) bool { return hidden(s.Job) })
	}
	b.OverBudget = slices.DeleteFunc(slices.Clone(b.OverBudget), hidden)
	b.Daemons = slices.DeleteFunc(slices.Clone(b.Daemons), func(d JobDaemons) bool { return hidden(d.Job) })
}
