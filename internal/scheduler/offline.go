package scheduler

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// One record for a partition without a leader keeps a whole transaction from committing. So shards
// put runs on the other partitions of a queue, and let signals wait (unsent.go).

// leaderless returns the offline partitions of each topic that has some.
func leaderless(topics kadm.TopicDetails) map[string][]int32 {
	offline := map[string][]int32{}
	for name, t := range topics {
		for _, p := range t.Partitions.Sorted() {
			if p.Leader < 0 {
				offline[name] = append(offline[name], p.Partition)
			}
		}
	}
	return offline
}

// offlinePartitions returns the partitions of a topic in use that had no leader when Kafka was last asked.
func (q *queues) offlinePartitions(name string) []int32 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.offline[name]
}

// recheckOffline asks Kafka again while a partition is offline. Nothing else would: the runs that wait
// for it do not use their topic.
func (q *queues) recheckOffline() {
	q.mu.Lock()
	waiting := len(q.offline) > 0
	q.mu.Unlock()
	if waiting {
		q.refresh()
	}
}

// hideOffline removes the offline partitions from those that the workers read. A worker that has no
// other partition then gets no runs.
func (q *queues) hideOffline(members []member.Member) {
	hide := func(name string, slots *member.Slots) {
		offline := q.offlinePartitions(name)
		if len(offline) > 0 {
			slots.Partitions = slices.DeleteFunc(slices.Clone(slots.Partitions), func(p int32) bool { return slices.Contains(offline, p) })
		}
	}
	for i := range members {
		m := &members[i]
		hide(q.o.Names.Runs(m.Cluster), &m.Runs)
		hide(q.o.Names.Retries(m.Cluster), &m.Retries)
	}
}

// nextOnline returns the first of that many partitions from p on that is not offline, or p if all are.
func nextOnline(p, partitions int32, offline []int32) int32 {
	for i := range partitions {
		next := (p + i) % partitions
		if !slices.Contains(offline, next) {
			return next
		}
	}
	return p
}
