package member

import (
	"slices"
	"time"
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

// DefaultReserve is the percentage of its slots that a worker keeps for jobs without a run in progress.
const DefaultReserve = 25

// ReservedSlots returns how many of total slots that percentage is. Unless it is 0, that is at least one,
// but never all.
func ReservedSlots(total, percent int) int {
	if percent == 0 {
		return 0
	}
	return max(0, min(max(total*percent/100, 1), total-1))
}

// MaxLimitedJobs bounds the lists of jobs in a worker's heartbeat.
const MaxLimitedJobs = 8

// LimitedJob is a job that has reached its share of a worker's slots: the others are reserved.
type LimitedJob struct {
	Job     string `json:"job" bound:"job.MaxName"`
	Running int    `json:"running" bound:"count"`
	// Overdue is the number of its runs that wait there, once the first has waited for some seconds.
	Overdue int `json:"overdue,omitzero" bound:"count"`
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
	}
	b.OverBudget = slices.DeleteFunc(slices.Clone(b.OverBudget), hidden)
}
