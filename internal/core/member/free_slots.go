package member

import "time"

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

// KeptSlots returns how many of its slots a host keeps for jobs that have none, because no other
// worker would start them while the runs of one job hang.
func KeptSlots(total int) int { return max(total/4, 1) }
